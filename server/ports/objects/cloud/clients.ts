/** Finds the optional SDKs, and keeps a client that has the current key. */
import { readdirSync, readFileSync } from 'node:fs'
import { findPackageJSON } from 'node:module'
import { join } from 'node:path'
import { recent } from '../../../base/async/recent.ts'
import { systemClock } from '../../../base/clock.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import { readText } from '../../../base/files/text-file.ts'

/** The SDKs are imported from this folder. */
const STORES = new URL('../../../../stores/package.json', import.meta.url)
/** The file of a key is read at most this often. */
const KEY_MS = 1000

/** Checks that each library is installed in its major version, without loading it. Errors: FatalError. */
export function requireLibraries(service: string, majors: Record<string, number>, base = STORES): void {
  const libraries = Object.entries(majors)
  if (libraries.every(([name, major]) => installedMajor(name, base) === major)) return
  const wanted = libraries.map(([name, major]) => `${name}@${major}`)
  throw new FatalError(
    `${service} needs ${wanted.join(' and ')}. Run \`npm install --prefix stores\` in a checkout, or \`npm install ${wanted.join(' ')}\` beside the package.`,
  )
}

function installedMajor(name: string, base: URL): number | undefined {
  try {
    const manifest = findPackageJSON(name, base)
    return manifest ? Number.parseInt(JSON.parse(readFileSync(manifest, 'utf8')).version, 10) : undefined
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_MODULE_NOT_FOUND') return undefined
    throw error
  }
}

export type KeyFile = { option: string; folder: string | undefined; name: string }

/**
 * Returns a function that resolves with a client for the present text of the key's file. The text is undefined without
 * that file, because the chart's Secret may hold only other keys. A failed `create` is repeated. Errors: FatalError.
 */
export function currentClient<Client>(
  { option, folder, name }: KeyFile,
  create: (key: string | undefined) => Promise<Client>,
): () => Promise<Client> {
  try {
    if (folder) readdirSync(folder)
  } catch (error) {
    throw new FatalError(`${option} must name a folder: ${(error as Error).message}.`)
  }
  const readKey = recent(systemClock, KEY_MS, async () => (folder ? readIfPresent(join(folder, name)) : undefined))
  let current: { key: string | undefined; client: Promise<Client> } | undefined
  return async () => {
    const key = await readKey()
    if (!current || current.key !== key) current = { key, client: create(key) }
    const used = current
    return used.client.catch(error => {
      if (current === used) current = undefined
      throw error
    })
  }
}

function readIfPresent(path: string): Promise<string | undefined> {
  return readText(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw new Error(`${path} cannot be read: ${error.message}`)
  })
}
