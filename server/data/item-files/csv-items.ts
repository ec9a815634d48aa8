/** Reads items from CSV as spreadsheets save it. Empty cells give no attribute. */
import { getOwn, type Item, setOwn } from '../model/item.ts'
import { Attributes } from './attributes.ts'
import { type Column, Columns } from './csv-columns.ts'
import { type Header, readHeader } from './csv-header.ts'
import { nextRow, type Row } from './csv-rows.ts'
import { atLine, BadValue, type Entry, FileProblem, quoted, type ReadOptions } from './options.ts'
import type { TextWindow } from './text-window.ts'
import { parseTitle } from './typed-csv.ts'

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
  const repeatsHeader = headerTest(header, attributes)
  let repeatedHeaders = 0
  async function nextItemRow(): Promise<Row | undefined> {
    for (;;) {
      const row = await nextRow(window, header)
      if (!row || !repeatsHeader(row)) return row
      if (repeatedHeaders++ === 0) options.onNote?.(`Line ${row.line} repeats the header. Such lines are skipped.`)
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

/** Files that were joined have their header several times. The test throws a FileProblem for a different typed header. */
function headerTest({ names, types }: Header, { keyNames }: Attributes): (row: Row) => boolean {
  const keyIndex = names.indexOf(keyNames[0]!)
  // After a byte-order mark, the quotes of a field are part of its text.
  const textOf = (field = '') => (field[0] === '\ufeff' ? field.replace(/^."(.*)"$/s, '$1') : field).trim()
  const hasName = (field: string | undefined, name: string) => textOf(field).toLowerCase() === name.toLowerCase()
  // In a single column, the name may be an item.
  if (!types) return ({ fields }) => names.length > 1 && names.every((name, i) => hasName(fields[i], name))
  return ({ fields, line }) => {
    const isTitle = (i: number) => {
      const { name, type } = parseTitle(textOf(fields[i]))
      return type === types[i] && name.toLowerCase() === names[i]!.toLowerCase()
    }
    if (!isTitle(keyIndex)) return false
    if (fields.length === names.length && names.every((_, i) => isTitle(i))) return true
    throw new FileProblem(line, 'A header with other columns begins here. Load each part as a file of its own.')
  }
}
