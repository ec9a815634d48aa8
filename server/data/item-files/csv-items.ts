/** Reads items from CSV as spreadsheets save it. Empty cells give no attribute. */
import { getOwn, type Item, setOwn } from '../model/item.ts'
import { Attributes } from './attributes.ts'
import { type Column, Columns } from './csv-columns.ts'
import { type Header, readHeader } from './csv-header.ts'
import { laterHeaderTest } from './csv-later-headers.ts'
import { nextRow, type Row } from './csv-rows.ts'
import { atLine, BadValue, type Entry, FileProblem, quoted, type ReadOptions } from './options.ts'
import type { TextWindow } from './text-window.ts'

/** What was found out about a CSV file. `headerLine` is missing if the user has given the names. */
export type CsvPreview = { delimiter: string; headerLine?: number; columns: Column[] }

/** The types of the columns are chosen from this many rows or characters. */
const SAMPLE_ROWS = 10_000
const SAMPLE_LENGTH = 1024 * 1024
const TOTAL = /^((grand |sub)?total[es]?|sum|summe|gesamt|totaal|合計):?$/i

/** Errors: FileProblem, also from `entries`. */
export async function openCsv(
  window: TextWindow,
  options: ReadOptions,
): Promise<{ csv: CsvPreview; entries: AsyncGenerator<Entry> }> {
  const attributes = new Attributes(options)
  const header = await readHeader(window, attributes, options)
  for (const option of ['delimiter', 'header', 'decimal'] as const) options.onUse?.(option)
  const repeatsHeader = laterHeaderTest(header, attributes, options)
  async function nextItemRow(): Promise<Row | undefined> {
    for (;;) {
      const row = await nextRow(window, header)
      if (!row || !repeatsHeader(row)) return row
    }
  }
  const sample: Row[] = []
  for (let length = 0; sample.length < SAMPLE_ROWS && length < SAMPLE_LENGTH; ) {
    const row = await nextItemRow()
    if (!row) break
    length += row.length
    sample.push(row)
  }
  const isInferred = header.names.some((name, i) => !attributes.typeOf(name) && !header.types?.[i])
  const known = isInferred ? await options.knownTypes?.() : undefined
  const columns = new Columns(header, sample, attributes, options, known)
  for (const name of options.types?.keys() ?? [])
    if (!columns.list.some(column => column.name === name))
      throw new FileProblem(header.line, `A type was chosen for ${quoted(name)}, but no column has this name.`)

  const width = header.names.findLastIndex(name => name !== '') + 1
  const entryOf = ({ line, fields }: Row): Entry => {
    try {
      if (fields.length < width || fields.findLastIndex(field => field.trim() !== '') >= header.names.length)
        throw new BadValue(
          `The row has ${fields.length} field${fields.length === 1 ? '' : 's'}, but the header has ${width}. ` +
            `Put quotes around a field that contains ${quoted(header.delimiter)}, and remove lines that are not items.`,
        )
      const item: Item = {}
      for (let i = 0; i < Math.min(fields.length, columns.list.length); i++) {
        const value = columns.value(i, fields[i]!, line)
        if (value) setOwn(item, columns.list[i]!.name, value)
      }
      return { line, item: attributes.checkKeys(item) }
    } catch (error) {
      throw atLine(line, error)
    }
  }
  async function* entries(): AsyncGenerator<Entry> {
    sample.reverse()
    let row = sample.pop()
    while (row) {
      const entry = entryOf(row)
      row = sample.pop() ?? (await nextItemRow())
      if (!row) checkTotal(entry, header, attributes, options)
      yield entry
    }
  }
  return { csv: { delimiter: header.delimiter, headerLine: header.line, columns: columns.list }, entries: entries() }
}

/** A sheet often ends with a row of sums. In typed CSV it may be a downloaded item, which must not be refused. */
function checkTotal(
  { line, item }: Entry,
  header: Header,
  attributes: Attributes,
  { optionName, onNote }: ReadOptions,
): void {
  for (const name of attributes.keyNames) {
    const text = getOwn(item, name)?.S?.trim() ?? ''
    if (!TOTAL.test(text) || attributes.isChosen(name)) continue
    if (header.types)
      onNote?.(`Line ${line} has the key ${quoted(text)}. It is read as an item, but may be a row of sums.`)
    else
      throw new FileProblem(
        line,
        `The last row has the key ${quoted(text)}. Remove it, or if it is an item, use ${optionName('types', 'S', name)}.`,
      )
  }
}
