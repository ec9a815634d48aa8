/** Reads files as streams, and unpacks those that are compressed with gzip or zstd. */
import { createReadStream } from 'node:fs'
import type { Readable } from 'node:stream'
import { decompressed, Undecodable } from '../../../base/files/decompress.ts'
import { decoded } from '../../../data/item-files/decoding.ts'
import { JsonStream } from '../../../data/item-files/json-stream.ts'
import { FileProblem } from '../../../data/item-files/options.ts'
import { TextWindow } from '../../../data/item-files/text-window.ts'
import { flagName, type SourceOptions } from './source.ts'

export const STANDARD_INPUT = '-'

/** The largest file that is parsed as a whole, such as a table's definition. */
export const MAX_SMALL_FILE = 1024 * 1024

/** `onBytes` is told the sizes before unpacking. Errors: FileProblem, and those of the file system. */
export async function* bytesOf(path: string, onBytes?: (count: number) => void): AsyncGenerator<Uint8Array> {
  const file: Readable = path === STANDARD_INPUT ? process.stdin : createReadStream(path)
  async function* counted(): AsyncGenerator<Buffer> {
    for await (const piece of file) {
      onBytes?.(piece.length)
      yield piece
    }
  }
  try {
    yield* decompressed(counted())
  } catch (error) {
    if (!(error instanceof Undecodable)) throw error
    throw new FileProblem(undefined, `The compressed file is damaged or incomplete: ${error.message}.`)
  } finally {
    file.destroy()
  }
}

export function windowOn(
  path: string,
  { encoding, onUse }: SourceOptions = {},
  onBytes?: (count: number) => void,
): TextWindow {
  return new TextWindow(decoded(bytesOf(path, onBytes), { encoding, onUse, optionName: flagName }))
}

/** Returns the whole text of a small file, or the start of a larger one. */
export async function startOf(path: string, encoding?: string): Promise<string> {
  const window = windowOn(path, { encoding })
  try {
    await window.fill(MAX_SMALL_FILE)
    return window.text
  } finally {
    await window.close()
  }
}

/** Searches a file of any size, which is much faster than parsing it. */
export async function contains(path: string, wanted: string, encoding?: string): Promise<boolean> {
  let text = ''
  for await (const piece of decoded(bytesOf(path), { encoding, optionName: flagName })) {
    text = text.slice(-wanted.length) + piece
    if (text.includes(wanted)) return true
  }
  return false
}

/** Yields what `walk` finds in a JSON file, and closes the file afterwards. */
export async function* walkJson<T>(
  window: TextWindow,
  walk: (json: JsonStream) => AsyncIterable<T>,
): AsyncGenerator<T> {
  try {
    yield* walk(new JsonStream(window))
  } finally {
    await window.close()
  }
}
