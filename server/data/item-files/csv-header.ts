/** Finds the header and the delimiter of a CSV file. The header is the first row that names the table's key. */
import type { AttributeType } from '../model/item.ts'
import type { Attributes } from './attributes.ts'
import { type Dialect, parseRow } from './csv-rows.ts'
import { BadValue, FileProblem, quoted, type ReadOptions } from './options.ts'
import type { TextWindow } from './text-window.ts'
import { MAX_HEADER_LENGTH, parseTitle } from './typed-csv.ts'

export type Header = Dialect & {
  /** A column without a name has an empty one. */
  names: string[]
  /** Only typed CSV has this list. */
  types?: (AttributeType | undefined)[]
  /** It is missing if the user has given the names. */
  line?: number
}

type Candidate = { delimiter: string; fields: string[]; start: number; end: number }

const DELIMITERS = [',', ';', '\t', '|']
/** The header must be among this many lines. */
const MAX_LINES = 100
/** Excel reads the delimiter from such a first line. */
const DECLARATION = /^"?sep=(.)"?[,;\t]*(?:\r\n?|\n)/i

/** Consumes the header and the lines above it. Errors: FileProblem. */
export async function readHeader(window: TextWindow, attributes: Attributes, options: ReadOptions): Promise<Header> {
  await window.fill(MAX_HEADER_LENGTH)
  const declared = DECLARATION.exec(window.text.slice(window.position, window.position + 1000))
  if (declared) window.advance(window.position + declared[0].length)
  const delimiter = options.delimiter ?? declared?.[1]
  if (delimiter !== undefined && !/^[^"\r\n]$/.test(delimiter))
    throw new FileProblem(undefined, 'The delimiter must be one character, and not a quote or a line end.')
  const rows = [...firstRows(window, delimiter ? [delimiter] : DELIMITERS)]
  const keys = attributes.keyNames
  if (options.header) {
    const missing = keys.find(key => !options.header!.includes(key))
    if (missing !== undefined) throw new FileProblem(undefined, `The given header lacks the key ${quoted(missing)}.`)
    checkNames(options.header, undefined)
    const names = withKeyNames(options.header, attributes, options)
    // The given names replace those of a typed header, which is no item.
    const typed = rows.find(row => row.start === window.position && hasOnlyTypedTitles(row, names.length))
    if (typed) {
      options.onNote?.(`Line ${window.line} is a header. Its types are used with the given names.`)
      window.advance(typed.end)
      return {
        delimiter: typed.delimiter,
        isPadded: false,
        names,
        types: typed.fields.map(field => parseTitle(field).type),
      }
    }
    return { delimiter: widest(rows)?.delimiter ?? delimiter ?? ',', isPadded: false, names }
  }
  const row = headerAmong(rows, keys)
  if (!row) throw noHeader(window, widest(rows), keys, options)
  const line = window.lineAt(row.start)
  const above = rows.filter(each => each.start < row.start && each.delimiter === row.delimiter)
  // A value may happen to spell the key's name. The rows above it must not be dropped as a title.
  const wide = above.find(each => mayBeHeaderOf(each, row, keys))
  if (wide) throw noHeader(window, wide, keys, options, line)
  const skipped = line - window.line
  if (window.text.slice(window.position, row.start).trim() !== '')
    options.onNote?.(`The header is line ${line}. Skipped ${skipped} line${skipped === 1 ? '' : 's'} above it.`)
  const titles = isTyped(row, keys) ? row.fields.map(parseTitle) : undefined
  const names = withKeyNames(
    titles?.map(({ name }) => name) ?? row.fields.map(field => field.trim()),
    attributes,
    options,
    Boolean(titles),
  )
  const types = titles?.map(({ type }) => type)
  checkNames(names, line)
  const isPadded = row.delimiter !== ' ' && window.text.slice(row.start, row.end).includes(`${row.delimiter} `)
  window.advance(row.end)
  return { delimiter: row.delimiter, isPadded: isPadded && isAlwaysPadded(window.text, row), names, types, line }
}

function headerAmong(rows: Candidate[], keys: string[]): Candidate | undefined {
  const matches = rows.filter(row => keys.every(key => hasKey(row.fields, key)) || isTyped(row, keys))
  // A title may consist of the key's name alone.
  const first = matches.find(row => filledFields(row) > 1 || isTyped(row, keys)) ?? matches[0]
  return widest(matches.filter(({ start }) => start === first?.start))
}

/** Tells a title from a header. That may lack some names, as pandas and R leave out those of the rows' labels. */
function mayBeHeaderOf(upper: Candidate, row: Candidate, keys: string[]): boolean {
  const names = upper.fields.map(field => field.trim()).filter(Boolean)
  if (names.length >= filledFields(row)) return true
  if (names.length === 0 || isTyped(row, keys)) return false
  if (/^\s*\d+\s*$/.test(row.fields[0]!)) return true
  // Lines such as `Exported:,2026-01-01` describe the sheet.
  if (names.length === 1 || names.some(name => /^\d|:$/.test(name))) return false
  const hasOtherCase = keys.some(key => !row.fields.some(field => field.trim() === key))
  return names.length + 1 === filledFields(row) || (hasOtherCase && upper.fields.length === row.fields.length)
}

/** `Volume (L)` is an ordinary name, unless the columns of the key have types too. */
function isTyped({ fields }: Candidate, keys: string[]): boolean {
  const titles = fields.filter(field => field.includes(')')).map(parseTitle)
  return keys.every(key => titles.some(({ name, type }) => type && name.toLowerCase() === key.toLowerCase()))
}

function hasOnlyTypedTitles({ fields }: Candidate, count: number): boolean {
  return fields.length === count && fields.every(field => parseTitle(field).type)
}

function filledFields({ fields }: Candidate): number {
  return fields.filter(field => field.trim() !== '').length
}

/** Spells the keys of the table and its indexes as the table does. A typed header comes from a table, so it keeps the latter. */
function withKeyNames(given: string[], attributes: Attributes, { onNote }: ReadOptions, hasTypes = false): string[] {
  const names = [...given]
  for (const key of new Set([...attributes.keyNames, ...attributes.defined.keys()])) {
    const index = names.findIndex(name => name.toLowerCase() === key.toLowerCase())
    if (index < 0 || names.includes(key)) continue
    const name = names[index]!
    if (attributes.keyNames.includes(key) || !(hasTypes || attributes.typeOf(name))) {
      onNote?.(`The column ${quoted(name)} is stored as ${quoted(key)}, as the table spells it.`)
      names[index] = key
    } else onNote?.(`The column ${quoted(name)} keeps its name, but an index needs ${quoted(key)}.`)
  }
  return names
}

/** Reads each of the first lines with each delimiter. */
function* firstRows({ text, position, isFinal }: TextWindow, delimiters: string[]): Generator<Candidate> {
  const lineEnd = /\r\n?|\n/g
  for (let start = position, count = 0; count < MAX_LINES; count++) {
    for (const delimiter of delimiters) {
      try {
        const row = parseRow(text, start, { delimiter, isPadded: delimiter !== ' ' }, isFinal)
        if (row) yield { delimiter, start, ...row }
      } catch (error) {
        if (!(error instanceof BadValue)) throw error
      }
    }
    lineEnd.lastIndex = start
    if (!lineEnd.test(text)) return
    start = lineEnd.lastIndex
  }
}

function widest(rows: Candidate[]): Candidate | undefined {
  return rows.reduce<Candidate | undefined>(
    (best, row) => (best && best.fields.length >= row.fields.length ? best : row),
    undefined,
  )
}

/** The case of a key's name may differ, as in `ID` for `id`. */
function hasKey(fields: string[], key: string): boolean {
  return fields.some(field => field.trim().toLowerCase() === key.toLowerCase())
}

/** Spaces belong to the values, unless the header has one after every delimiter. */
function isAlwaysPadded(text: string, { delimiter, start, end }: Candidate): boolean {
  const [, ...rest] = text.slice(start, end).trimEnd().split(delimiter)
  return rest.every(part => part === '' || part.startsWith(' '))
}

function checkNames(names: string[], line: number | undefined): void {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) throw new FileProblem(line, `The header has two columns named ${quoted(name)}.`)
    if (name !== '') seen.add(name)
  }
}

/** `matchingLine` names the key, but stands below `row`, which may be the real header. */
function noHeader(
  window: TextWindow,
  row: Candidate | undefined,
  keys: string[],
  options: ReadOptions,
  matchingLine?: number,
): FileProblem {
  const { optionName } = options
  if (!row) return new FileProblem(window.line, 'The file is neither JSON nor CSV with a header of at most 1 MB.')
  return new FileProblem(
    window.lineAt(row.start),
    `None of the first ${MAX_LINES} lines is a header with the key ${keys.map(quoted).join(' and ')}. ` +
      `This line starts with ${row.fields.slice(0, 5).map(quoted).join(', ')}. Rename the key's column. ` +
      (matchingLine ? `If line ${matchingLine} is the header, remove the lines above it. ` : '') +
      `For a file without a header, use ${optionName('header', `${keys.join()},…`)}. ` +
      `For an unusual delimiter, use ${optionName('delimiter', 'CHARACTER')}.`,
  )
}
