/** Finds the header and the delimiter of a CSV file. The header is the first row that names the table's key. */
import { type Dialect, parseRow } from './csv-rows.ts'
import { BadValue, FileProblem, quoted, type ReadOptions } from './options.ts'
import type { TextWindow } from './text-window.ts'

/** `line` is missing if the user has given the names. A column without a name has an empty one. */
export type Header = Dialect & { names: string[]; line?: number }

type Candidate = { delimiter: string; fields: string[]; start: number; end: number }

const DELIMITERS = [',', ';', '\t', '|']
/** The header must be among this many lines and characters. */
const MAX_LINES = 100
const SEARCHED = 1024 * 1024
/** Excel reads the delimiter from such a first line. */
const DECLARATION = /^"?sep=(.)"?[,;\t]*(?:\r\n?|\n)/i

/** Consumes the header and the lines above it. Errors: FileProblem. */
export async function readHeader(window: TextWindow, options: ReadOptions): Promise<Header> {
  await window.fill(SEARCHED)
  const declared = DECLARATION.exec(window.text.slice(window.position, window.position + 1000))
  if (declared) window.advance(window.position + declared[0].length)
  const delimiter = options.delimiter ?? declared?.[1]
  if (delimiter !== undefined && !/^[^"\r\n]$/.test(delimiter))
    throw new FileProblem(undefined, 'The delimiter must be one character, and not a quote or a line end.')
  const rows = [...firstRows(window, delimiter ? [delimiter] : DELIMITERS)]
  const keys = options.table.KeySchema.map(key => key.AttributeName)
  if (options.header) {
    const missing = keys.find(key => !options.header!.includes(key))
    if (missing !== undefined) throw new FileProblem(undefined, `The given header lacks the key ${quoted(missing)}.`)
    checkNames(options.header, undefined)
    return { delimiter: widest(rows)?.delimiter ?? delimiter ?? ',', isPadded: false, names: options.header }
  }
  const matches = rows.filter(({ fields }) => keys.every(key => indexOfKey(fields, key) >= 0))
  // A title may consist of the key's name alone.
  const isTitle = (row: Candidate) => row.fields.filter(field => field.trim()).length === 1
  const first = matches.find(row => !isTitle(row)) ?? matches[0]
  if (!first) throw noHeader(window, widest(rows), keys, options)
  const row = widest(matches.filter(({ start }) => start === first.start))!
  const line = window.lineAt(row.start)
  const names = row.fields.map(field => field.trim())
  for (const key of keys) names[indexOfKey(names, key)] = key
  checkNames(names, line)
  const isPadded = row.delimiter !== ' ' && window.text.slice(row.start, row.end).includes(`${row.delimiter} `)
  window.advance(row.end)
  return { delimiter: row.delimiter, isPadded: isPadded && isAlwaysPadded(window.text, row), names, line }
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
function indexOfKey(fields: string[], key: string): number {
  const exact = fields.findIndex(field => field.trim() === key)
  return exact >= 0 ? exact : fields.findIndex(field => field.trim().toLowerCase() === key.toLowerCase())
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

function noHeader(window: TextWindow, row: Candidate | undefined, keys: string[], options: ReadOptions): FileProblem {
  const { optionName } = options
  if (!row) return new FileProblem(window.line, 'The file is neither JSON nor CSV with a header of at most 1 MB.')
  return new FileProblem(
    window.lineAt(row.start),
    `None of the first ${MAX_LINES} lines is a header with the key ${keys.map(quoted).join(' and ')}. ` +
      `This line starts with ${row.fields.slice(0, 5).map(quoted).join(', ')}. Rename the key's column. ` +
      `For a file without a header, use ${optionName('header', `${keys.join()},…`)}. ` +
      `For an unusual delimiter, use ${optionName('delimiter', 'CHARACTER')}.`,
  )
}
