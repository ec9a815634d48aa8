/** Reads items in DynamoDB JSON from a file, in the forms that exports, the AWS CLI and editors save. */
import { keyNames, keyOf, keyType } from './schema.ts'
import type { Item, Table } from './types.ts'
import { asItem, isValue, KEY_TYPES, typeOf } from './values.ts'

/** The browser holds the whole file in memory. */
export const MAX_FILE_SIZE = 128 * 1024 ** 2
export const TOO_LARGE = 'The browser handles files of up to 128 MiB, uncompressed. Use a bucket for more.'

const GZIP = '\x1f\x8b'
const GZIP_PIECE = 16 * 1024
const ZIP = 'PK\x03\x04'
const UTF16_MARKS: Record<string, string> = { '\xff\xfe': 'utf-16le', '\xfe\xff': 'utf-16be' }

/** `place` locates the item for error messages, such as `Line 3`. */
export type FileItem = { place: string; item: Item }

/** Errors: the file is unreadable or empty, or an item is malformed, lacks its key or repeats a key. */
export async function readItemFile(file: Blob, table: Table): Promise<FileItem[]> {
  if (file.size > MAX_FILE_SIZE) throw new Error(TOO_LARGE)
  const text = await decode((await head(file, 2)) === GZIP ? await gunzip(file) : file)
  const byKey = new Map<string, FileItem>()
  for (const [place, json] of entriesOf(text))
    at(place, () => {
      const item = asItem(unwrap(json))
      const key = checkedKey(table, item)
      if (byKey.has(key)) throw new Error(`${byKey.get(key)!.place} has the same key.`)
      byKey.set(key, { place, item })
    })
  if (byKey.size === 0) throw new Error('The file contains no items.')
  return [...byKey.values()]
}

async function head(file: Blob, length: number): Promise<string> {
  return String.fromCharCode(...new Uint8Array(await file.slice(0, length).arrayBuffer()))
}

/** The file is fed in small pieces, because each piece is expanded completely before its size can be checked. */
async function gunzip(file: Blob): Promise<Blob> {
  const reader = piecesOf(await file.arrayBuffer())
    .pipeThrough(new DecompressionStream('gzip'))
    .getReader()
  const chunks: Uint8Array<ArrayBuffer>[] = []
  for (let size = 0; size <= MAX_FILE_SIZE; ) {
    const { value } = await reader.read().catch(() => {
      throw new Error('The gzip file is damaged or has several parts. Unpack it, and upload the result.')
    })
    if (!value) return new Blob(chunks)
    chunks.push(value)
    size += value.length
  }
  await reader.cancel()
  throw new Error(TOO_LARGE)
}

function piecesOf(buffer: ArrayBuffer): ReadableStream {
  let offset = 0
  return new ReadableStream({
    pull(controller) {
      if (offset >= buffer.byteLength) return controller.close()
      controller.enqueue(new Uint8Array(buffer).subarray(offset, offset + GZIP_PIECE))
      offset += GZIP_PIECE
    },
  })
}

async function decode(file: Blob): Promise<string> {
  if ((await head(file, 4)) === ZIP) throw new Error('This is a ZIP file or a workbook. Upload a JSON file.')
  const decoder = new TextDecoder(UTF16_MARKS[await head(file, 2)] ?? 'utf-8', { fatal: true })
  const bytes = await file.arrayBuffer()
  try {
    return decoder.decode(bytes)
  } catch {
    throw new Error('The encoding of the file is unknown. Save it as UTF-8.')
  }
}

/** A file is one JSON document, unless its first line is a complete document and more lines follow. */
function* entriesOf(text: string): Generator<[place: string, json: unknown]> {
  const content = text.trim()
  if (content === '') return
  if (!/^[[{]/.test(content))
    throw new Error('The file does not begin with JSON. To import CSV or Ion, use a bucket on the Imports page.')
  const lineEnd = content.search(/[\r\n]/)
  if (lineEnd > 0 && isJson(content.slice(0, lineEnd))) return yield* linesOf(text)
  const json = at('The file is not valid JSON', () => JSON.parse(text))
  const list: unknown[] = [json, json.Items].find(Array.isArray) ?? [json]
  for (const [i, entry] of list.entries()) yield [`Item ${i + 1}`, entry]
}

function* linesOf(text: string): Generator<[place: string, json: unknown]> {
  let number = 0
  for (const [line] of text.matchAll(/[^\r\n]*(?:\r\n?|\n|$)/g)) {
    number += 1
    if (line.trim() !== '') yield [`Line ${number}`, at(`Line ${number}`, () => JSON.parse(line.trim()))]
  }
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/** Removes the wrapper `{"Item": …}`. An item may also have an attribute of that name. */
function unwrap(json: unknown): unknown {
  const inner = (json as { Item?: unknown } | null)?.Item
  return inner && typeof inner === 'object' && !isValue(inner) ? inner : json
}

function checkedKey(table: Table, item: Item): string {
  const key = keyOf(table, item)
  if (!key) throw new Error(`The item lacks the table's key: ${keyNames(table).join(' and ')}.`)
  for (const [name, value] of Object.entries(key))
    if (typeOf(value) !== keyType(table, name))
      throw new Error(`The key attribute "${name}" must have the type ${KEY_TYPES[keyType(table, name)]}.`)
  return JSON.stringify(key)
}

function at<T>(place: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    throw new Error(`${place}: ${(error as Error).message}`)
  }
}
