/** Moves items between a table and a file on the user's computer. */
import { csvLines } from '../model/csv.ts'
import { plural } from '../model/format.ts'
import { type FileItem, MAX_FILE_SIZE, readItemFile, TOO_LARGE } from '../model/item-file.ts'
import { keyNames } from '../model/schema.ts'
import type { ApiRequest, Item, ItemPage, Table } from '../model/types.ts'
import type { Client } from './client.ts'
import { createItem, nextRequest } from './items.ts'

export type Progress = { text: string; fraction: number }
export type Transfer = { client: Client; table: Table; signal: AbortSignal; report(progress: Progress): void }

const PARALLEL_WRITES = 24

export async function exportFile({ client, table, signal, report }: Transfer, format: string): Promise<Blob> {
  const items: Item[] = []
  let size = 0
  let request: ApiRequest | undefined = {
    operation: 'Scan',
    input: { TableName: table.TableName, ConsistentRead: true },
  }
  while (request) {
    const page: ItemPage = await client.call(request.operation, request.input)
    signal.throwIfAborted()
    size += JSON.stringify(page.Items).length
    if (size > MAX_FILE_SIZE) throw new Error(TOO_LARGE)
    for (const item of page.Items ?? []) items.push(item)
    request = nextRequest(request, page)
    report({
      text: `${plural(items.length, 'item')} read`,
      fraction: request ? items.length / (table.ItemCount + 1) : 1,
    })
  }
  return toBlob(
    format === 'csv' ? csvLines(items, keyNames(table)) : items.map(Item => `${JSON.stringify({ Item })}\n`),
  )
}

/** The whole file is parsed before the first write. */
export async function importFile(
  { client, table, signal, report }: Transfer,
  file: File,
  overwrites: boolean,
): Promise<void> {
  const items = await readItemFile(file, table).catch(error => {
    throw new Error(`Nothing was imported. ${error.message}`)
  })
  let written = 0
  let skipped = 0
  async function put({ item }: FileItem): Promise<void> {
    const writing = overwrites
      ? client.call('PutItem', { TableName: table.TableName, Item: item })
      : createItem(client, table, item)
    if (await writing) written += 1
    else skipped += 1
  }
  for (let start = 0; start < items.length; start += PARALLEL_WRITES) {
    signal.throwIfAborted()
    const group = items.slice(start, start + PARALLEL_WRITES)
    const results = await Promise.allSettled(group.map(put))
    report({
      text: `${plural(written, 'item')} written, ${skipped} skipped`,
      fraction: (written + skipped) / items.length,
    })
    for (const [i, result] of results.entries())
      if (result.status === 'rejected') throw new Error(`${group[i]!.place}: ${result.reason.message}`)
  }
}

/** CSV can be much larger than its items, because every row has a cell for every attribute name. */
function toBlob(lines: Iterable<string>): Blob {
  let text = ''
  for (const line of lines) {
    text += line
    if (text.length > MAX_FILE_SIZE) throw new Error(TOO_LARGE)
  }
  return new Blob([text])
}
