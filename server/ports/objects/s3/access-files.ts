/** Reads the private CA and the keys of an S3 server from files, such as those of mounted Secrets. */
import { X509Certificate } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { FatalError } from '../../../base/fatal-error.ts'
import { readText, readTextSync, readToken } from '../../../base/files/text-file.ts'

export type S3Keys = { accessKeyId: string; secretAccessKey: string; sessionToken: string | undefined }

const KEY_ID = 'AWS_ACCESS_KEY_ID'

/** Errors: FatalError. */
export function readCa(file: string): string {
  try {
    const ca = readTextSync(file)
    // TLS would silently ignore a file without a certificate.
    new X509Certificate(ca)
    return ca
  } catch (error) {
    throw new FatalError(`--s3-ca must name a certificate in PEM format: ${(error as Error).message}.`)
  }
}

/**
 * Returns a function that reads the current keys. It returns undefined for a folder without a key, because the chart's
 * Secret may hold only other variables of the SDK, such as a role. Errors: FatalError.
 */
export function keysIn(folder: string): (() => Promise<S3Keys>) | undefined {
  try {
    if (!readdirSync(folder).includes(KEY_ID)) return undefined
  } catch (error) {
    throw new FatalError(`--s3-keys must name a folder: ${(error as Error).message}.`)
  }
  return async () => {
    // Kubernetes replaces all files at once, but it may do so between the reads of two of them.
    while (true) {
      const keys = await readKeys(folder)
      if (isDeepStrictEqual(keys, await readKeys(folder))) return keys
    }
  }
}

async function readKeys(folder: string): Promise<S3Keys> {
  const token = await readText(join(folder, 'AWS_SESSION_TOKEN')).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error
    return ''
  })
  return {
    accessKeyId: await readToken(join(folder, KEY_ID)),
    secretAccessKey: await readToken(join(folder, 'AWS_SECRET_ACCESS_KEY')),
    sessionToken: token.trim() || undefined,
  }
}
