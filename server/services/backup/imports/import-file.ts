/** Parses and validates the items of one imported file. It can run on a job thread. */

import { Undecodable } from '../../../base/files/decompress.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { validateItemKey } from '../../../data/model/key.ts'
import type { TableSchema } from '../../../data/model/schema.ts'
import { itemSize } from '../../../data/model/size.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { validateItemToWrite } from '../../../data/model/value.ts'
import { BatchWriter } from '../../../engine/detached/row-batch.ts'
import type { Effect } from '../../../engine/partition/entry.ts'
import { evaluate } from '../../../engine/partition/evaluate.ts'
import { convertImportedItem } from '../../../gateway/shape/attribute-value.ts'
import { fieldsOf, headersOf, itemOfRow, RowRefused } from '../formats/csv.ts'
import { loadIon } from '../formats/ion-reader.ts'
import { FileRefused, type Line, linesOf } from '../formats/lines.ts'
import type { ImportRequest } from './imports.ts'

/** `index` counts the records of the file from 0. */
export type RecordPlace = { line: number; index: number }

/** Consecutive records. The valid ones are the rows of `bytes`, and come from `places`. */
export type ImportPage = {
  bytes: Uint8Array
  places: RecordPlace[]
  refused: (RecordPlace & { cause: string })[]
  /** The size of the records' text, and that of the valid items. */
  textBytes: number
  itemBytes: number
}

/** `schema` can build the table's keys. The first `skip` records are only passed. */
export type FileInput = { request: ImportRequest; table: TableRecord; schema: TableSchema; skip: number }

/** `read` returns the next piece of the file, and undefined at its end. */
export type FileHost = { read(): Promise<Uint8Array | undefined>; take(page: ImportPage): Promise<void> }

const NO_ROW = { size: () => undefined, image: () => undefined }
/** A cause may quote a large value. */
const MAX_CAUSE_LENGTH = 2000
const MAX_REFUSED = 500

/** Returns the cause if the rest of the file cannot be read. Errors: those of the host. */
export async function importFile(
  { request, table, schema, skip }: FileInput,
  host: FileHost,
): Promise<string | undefined> {
  const { format, compression, csv } = request
  const delimiter = csv?.delimiter ?? ','
  const keyNames = table.keySchema.map(({ AttributeName }) => AttributeName)
  const parse = format === 'ION' ? await loadIon() : itemOfJson
  let headers = csv?.headers
  const itemOf = (text: string) =>
    headers ? itemOfRow(headers, fieldsOf(text, delimiter), table.attributeDefinitions) : parse(text)

  const batch = new BatchWriter()
  let page = emptyPage()
  let index = 0
  async function send(): Promise<void> {
    const full = { ...page, bytes: batch.take() }
    page = emptyPage()
    if (full.textBytes > 0) await host.take(full)
  }
  function add(line: Line, place: RecordPlace): void {
    try {
      const { key, image } = putOf(schema, itemOf(textOf(line)))
      batch.add(key, image!)
      page.places.push(place)
      page.itemBytes += image!.size
    } catch (error) {
      if (!isRefusal(error)) throw error
      page.refused.push({ ...place, cause: (error as Error).message.slice(0, MAX_CAUSE_LENGTH) })
    }
  }
  try {
    for await (const line of linesOf(piecesOf(host), compression, { format, delimiter })) {
      if (index >= skip) page.textBytes += line.bytes
      if (format === 'CSV' && !headers) headers = headersOf(textOf(line), delimiter, keyNames)
      else if (index++ >= skip) add(line, { line: line.number, index: index - 1 })
      if (batch.isFull || page.refused.length >= MAX_REFUSED) await send()
    }
    return undefined
  } catch (error) {
    if (!(error instanceof Undecodable || error instanceof RowRefused || error instanceof FileRefused)) throw error
    const hint = error instanceof Undecodable ? `; check that it is a complete ${compression} file` : ''
    return error.message + hint
  } finally {
    await send()
  }
}

function emptyPage(): Omit<ImportPage, 'bytes'> {
  return { places: [], refused: [], textBytes: 0, itemBytes: 0 }
}

async function* piecesOf({ read }: FileHost): AsyncGenerator<Uint8Array> {
  for (let piece = await read(); piece; piece = await read()) yield piece
}

/** Makes the checks of a PutItem, including those of its leader. Errors: DynamoError. */
function putOf(schema: TableSchema, item: Item): Effect {
  convertImportedItem(item)
  validateItemToWrite(item)
  validateItemKey(schema.key, item)
  return evaluate(schema, { kind: 'put', key: rowKey(schema.key, item), item, size: itemSize(item) }, NO_ROW).effect!
}

function textOf(line: Line): string {
  if (line.text === undefined) throw new RowRefused(line.problem)
  return line.text
}

function itemOfJson(text: string): Item {
  const line = parseJson(text)
  const item =
    typeof line === 'object' && line !== null && Object.hasOwn(line, 'Item')
      ? (line as { Item: unknown }).Item
      : undefined
  if (typeof item !== 'object' || item === null) throw new RowRefused('The line has no Item')
  return item as Item
}

function isRefusal(error: unknown): boolean {
  if (error instanceof DynamoError) return error.status < 500
  return error instanceof RowRefused || error instanceof SyntaxError
}
