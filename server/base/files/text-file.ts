/**
 * Reads the files that people write. They are UTF-8, with or without a byte-order mark and with any kind of line end.
 * Other encodings are never guessed, because a wrong guess could change a name in a policy or select another folder.
 * No message quotes a file's contents, which may be secret.
 */
import { closeSync, createReadStream, openSync, readSync } from 'node:fs'

/** The contents of a file are invalid. The message names the cause and the fix. */
export class InvalidFile extends Error {
  override name = 'InvalidFile'
}

export type Line = { number: number; text: string }

const MAX_MEGABYTES = 4
const MAX_BYTES = MAX_MEGABYTES * 2 ** 20

/** Errors: InvalidFile, and those of the file system. */
export async function readText(path: string): Promise<string> {
  return decode(Buffer.concat(await createReadStream(path, { end: MAX_BYTES }).toArray()))
}

/** Works like `readText`. */
export function readTextSync(path: string): string {
  const bytes = Buffer.allocUnsafe(MAX_BYTES + 1)
  const file = openSync(path, 'r')
  try {
    for (let length = 0; ; ) {
      const count = readSync(file, bytes, length, bytes.length - length, null)
      if (count === 0) return decode(bytes.subarray(0, length))
      length += count
    }
  } finally {
    closeSync(file)
  }
}

/** Returns the trimmed lines that are neither empty nor comments. Errors: as `readText`, with the path. */
export function readLines(path: string): Promise<Line[]> {
  return readAs(path, text => {
    const lines = text.split('\n').map((line, index) => ({ number: index + 1, text: line.trim() }))
    return lines.filter(({ text }) => text !== '' && !text.startsWith('#'))
  })
}

/** Returns a token that can be sent in an HTTP header. Errors: as `readText`, with the path. */
export function readToken(path: string): Promise<string> {
  return readAs(path, text => {
    const token = text.trim()
    if (/^[ -~]+$/.test(token)) return token
    throw new InvalidFile('it must contain one token, as one line of ASCII characters')
  })
}

/** An empty file gives an empty result. Errors: as `readText`, with the path. */
export function readPem(path: string): Promise<Buffer> {
  return readAs(path, text => {
    if (text.trim() === '' || text.includes('-----END ')) return Buffer.from(text)
    throw new InvalidFile('it is not in PEM format, which has lines that begin with -----BEGIN and -----END')
  })
}

async function readAs<T>(path: string, parse: (text: string) => T): Promise<T> {
  try {
    return parse(await readText(path))
  } catch (error) {
    throw error instanceof InvalidFile ? new InvalidFile(`${path}: ${error.message}`) : error
  }
}

function decode(bytes: Buffer): string {
  if (bytes.length > MAX_BYTES) throw new InvalidFile(`the file is larger than ${MAX_MEGABYTES} MB`)
  // UTF-16 without a byte-order mark can be valid UTF-8.
  if (bytes.includes(0))
    throw new InvalidFile('it contains zero bytes, as UTF-16 and binary formats do. Save it as UTF-8 text')
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes).replace(/\r\n?/g, '\n')
  } catch {
    throw new InvalidFile('it is not valid UTF-8. Save the whole file as UTF-8, including its comments')
  }
}
