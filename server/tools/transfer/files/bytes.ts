/** Reads files as streams, and unpacks those that are compressed with gzip or zstd. */
import { createReadStream } from 'node:fs'
import { pipeline, Readable, type Transform } from 'node:stream'
import { createGunzip, createZstdDecompress } from 'node:zlib'
import { decoded } from '../../../data/item-files/decoding.ts'
import { JsonStream } from '../../../data/item-files/json-stream.ts'
import { FileProblem } from '../../../data/item-files/options.ts'
import { TextWindow } from '../../../data/item-files/text-window.ts'
import { flagName } from './source.ts'

export const STANDARD_INPUT = '-'

const DECOMPRESSORS = new Map<string, (options: { chunkSize: number }) => Transform>([
  ['1f8b', createGunzip],
  ['28b5', createZstdDecompress],
])
const PIECE_BYTES = 64 * 1024
/** The largest file that is parsed as a whole, such as a table's definition. */
const MAX_SMALL_FILE = 1024 * 1024

/** `onBytes` is told the sizes before unpacking. Errors: FileProblem, and those of the file system. */
export async function* bytesOf(path: string, onBytes?: (count: number) => void): AsyncGenerator<Uint8Array> {
  const file: Readable = path === STANDARD_INPUT ? process.stdin : createReadStream(path)
  const pieces: AsyncIterator<Buffer> = file[Symbol.asyncIterator]()
  try {
    const first = await pieces.next()
    if (first.done) return
    const all = (async function* () {
      for (let next: IteratorResult<Buffer> = first; !next.done; next = await pieces.next()) {
        onBytes?.(next.value.length)
        yield next.value
      }
    })()
    const decompressor = DECOMPRESSORS.get(first.value.toString('hex', 0, 2))
    if (!decompressor) yield* all
    else yield* pipeline(Readable.from(all, { objectMode: false }), decompressor({ chunkSize: PIECE_BYTES }), () => {})
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException
    if (!/^(Z_|ZSTD_)/.test(code)) throw error
    throw new FileProblem(undefined, `The compressed file is damaged or incomplete: ${message}.`)
  } finally {
    file.destroy()
  }
}

export function windowOn(path: string, encoding?: string, onBytes?: (count: number) => void): TextWindow {
  return new TextWindow(decoded(bytesOf(path, onBytes), { encoding, optionName: flagName }))
}

/** Returns the whole text of a small file, or the start of a larger one. */
export async function startOf(path: string, encoding?: string): Promise<string> {
  const window = windowOn(path, encoding)
  try {
    await window.fill(MAX_SMALL_FILE)
    return window.text
  } finally {
    await window.close()
  }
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
