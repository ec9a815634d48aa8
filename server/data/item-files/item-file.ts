/**
 * Turns the bytes of a CSV or JSON file into items, with constant memory. This folder also runs in browsers.
 * Items have their keys and valid types. Their size and depth are left for the caller or the server to check.
 */
import { type CsvPreview, openCsv } from './csv-items.ts'
import { type Bytes, decoded } from './decoding.ts'
import { JsonItems } from './json-items.ts'
import { JsonStream } from './json-stream.ts'
import { type Entry, FileProblem, type ReadOptions } from './options.ts'
import { TextWindow } from './text-window.ts'

export type ItemFile = {
  /** Missing for JSON. It is available even if a doubtful cell makes `entries` fail. */
  csv?: CsvPreview
  /** Can be read once. It releases the source when it ends or fails, or the loop is left. Errors: FileProblem. */
  entries: AsyncIterable<Entry>
  /** Releases the source if `entries` is not read. */
  close(): Promise<void>
}

const SNIFFED = 4096
/** A title such as `[Draft] Orders` is not JSON. */
const JSON_START = /^\s*(\{\s*(["'}/]|\w+\s*:|$)|\[\s*([[\]{"/]|(-?[\d.]+|null|true|false)\s*[,\]]|$))/
/** JSON after a comment or a Markdown fence is invalid, but should not get the errors of CSV. */
const PREAMBLE = /^(\s*(\/\*[\s\S]*?\*\/|(\/\/|\/\*|#|```)[^\r\n]*[\r\n]))+/

export function looksLikeJson(text: string): boolean {
  const start = text.slice(0, SNIFFED)
  return start.trim() === '' || JSON_START.test(start.replace(PREAMBLE, ''))
}

/** Reads the start of a file, which must not be compressed. Errors: FileProblem, and those of `bytes`. */
export async function openItemFile(bytes: Bytes, options: ReadOptions): Promise<ItemFile> {
  const window = new TextWindow(decoded(bytes, options))
  const close = () => window.close()
  try {
    await window.fill(SNIFFED)
    const start = window.text.slice(0, SNIFFED)
    if (/^\s*\$ion_1_0/.test(start))
      throw new FileProblem(1, 'The file is in Amazon Ion, which cannot be read here. Use DynamoDB JSON.')
    if (!options.format && window.isFinal && window.text.trim() === '')
      throw new FileProblem(undefined, 'The file contains no items.')
    const isJson = options.format ? options.format === 'json' : looksLikeJson(start)
    options.onUse?.('format')
    const { csv, entries } = isJson
      ? { csv: undefined, entries: new JsonItems(new JsonStream(window), options).entries() }
      : await openCsv(window, options)
    return { csv, entries: closing(entries, close), close }
  } catch (error) {
    await close()
    throw error
  }
}

async function* closing(entries: AsyncIterable<Entry>, close: () => Promise<void>): AsyncGenerator<Entry> {
  try {
    yield* entries
  } finally {
    await close()
  }
}
