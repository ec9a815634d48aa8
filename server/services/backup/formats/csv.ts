/** Converts CSV rows to items. Columns without an attribute definition are strings. */
import { type Item, type ScalarType, setOwn } from '../../../data/model/item.ts'
import type { AttributeDefinition } from '../../../data/model/table.ts'

/** A row cannot be converted to an item. */
export class RowRefused extends Error {
  override name = 'RowRefused'
}

/** Splits a row into fields. A quoted field may contain delimiters and doubled quotes. Errors: RowRefused. */
export function fieldsOf(line: string, delimiter: string): string[] {
  const fields: string[] = []
  for (let start = 0; ; ) {
    if (line[start] !== '"') {
      const end = line.indexOf(delimiter, start)
      fields.push(line.slice(start, end < 0 ? undefined : end))
      if (end < 0) return fields
      start = end + 1
      continue
    }
    let field = ''
    let from = start + 1
    for (;;) {
      const quote = line.indexOf('"', from)
      if (quote < 0) throw new RowRefused('A quoted field does not end')
      field += line.slice(from, quote)
      from = quote + 1
      if (line[from] !== '"') break
      field += '"'
      from += 1
    }
    fields.push(field)
    if (from === line.length) return fields
    if (line[from] !== delimiter) throw new RowRefused('A quoted field is followed by something other than a delimiter')
    start = from + 1
  }
}

/** Reads the column names from the first line of a file. Errors: RowRefused. */
export function headersOf(line: string, delimiter: string, keyNames: string[]): string[] {
  const headers = fieldsOf(line, delimiter)
  const missing = keyNames.find(name => !headers.includes(name))
  if (missing !== undefined)
    throw new RowRefused(
      `The first line has no column for the key ${missing}; check the Delimiter or give a HeaderList`,
    )
  const named = headers.filter(name => name !== '')
  if (new Set(named).size < named.length) throw new RowRefused('The first line names a column twice')
  return headers
}

/** Empty fields are left out. Errors: RowRefused. */
export function itemOfRow(headers: string[], fields: string[], definitions: AttributeDefinition[]): Item {
  if (fields.length !== headers.length) {
    throw new RowRefused(`The row has ${fields.length} fields, the header has ${headers.length}`)
  }
  const types = new Map(definitions.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType]))
  const item: Item = {}
  for (const [i, field] of fields.entries()) {
    if (field === '') continue
    const type: ScalarType = types.get(headers[i]!) ?? 'S'
    setOwn(item, headers[i]!, { [type]: field })
  }
  return item
}
