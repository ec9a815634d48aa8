/**
 * Reads the files that people write. They are UTF-8, with or without a byte-order mark and with any kind of line end.
 * Other encodings are never guessed, because a wrong guess could change a name in a policy or select another folder.
 * No message quotes a file's contents, which may be secret.
 */
import { isUtf8 } from 'node:buffer'
import { closeSync, createReadStream, openSync, readSync } from 'node:fs'

/** The contents of a file are invalid. The message names the cause and the fix. */
export class InvalidFile extends Error {
  override name = 'InvalidFile'
}

export type Line = { number: number; text: string }

const MAX_MEGABYTES = 4
const MAX_BYTES = MAX_MEGABYTES * 2 ** 20
/** A lone surrogate stands for bytes that are not UTF-8. No valid file decodes to one. */
const UNDECODED = '\udc80'

/**
 * Bytes that are not UTF-8 are harmless in comments, so the caller must pass every part that it uses to `checkEncoding`.
 * Errors: InvalidFile, and those of the file system.
 */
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

/** Errors: InvalidFile if this part of a text came from bytes that are not UTF-8. */
export function checkEncoding(part: string, line: number): void {
  if (!part.isWellFormed())
    throw new InvalidFile(`line ${line} is not valid UTF-8, perhaps Windows-1252. Save the file as UTF-8`)
}

/** Returns the trimmed lines that are neither empty nor comments. Errors: as `readText`, with the path. */
export function readLines(path: string): Promise<Line[]> {
  return readAs(path, text => {
    const lines = text.split('\n').map((line, index) => ({ number: index + 1, text: line.trim() }))
    const used = lines.filter(({ text }) => text !== '' && !text.startsWith('#'))
    for (const { text, number } of used) checkEncoding(text, number)
    return used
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
  if (bytes.includes(0))
    throw new InvalidFile('it contains zero bytes, as UTF-16 and binary formats do. Save it as UTF-8 text')
  const text = new TextDecoder().decode(bytes).replace(/\r\n?/g, '\n')
  return isUtf8(bytes) ? text : text.replaceAll('\ufffd', UNDECODED)
}
