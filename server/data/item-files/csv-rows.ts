/** Splits CSV into rows and fields. A quoted field may contain delimiters, line ends and doubled quotes. */
import { atLine, BadValue, FileProblem } from './options.ts'
import { isLineEnd, MAX_RECORD, MAX_RECORD_TEXT, type TextWindow } from './text-window.ts'
import { MAX_COLUMNS } from './typed-csv.ts'

export type Dialect = {
  delimiter: string
  /** Spaces around the fields are not part of them. */
  isPadded: boolean
  /** The rules of ImportTable: no space may follow a closing quote, and zero bytes and any number of fields are data. */
  isImport?: boolean
}
export type Row = { line: number; fields: string[]; length: number }

const [SPACE, QUOTE] = [0x20, 0x22]

/** Returns the next row that is not empty, or undefined at the end of the file. Errors: FileProblem. */
export async function nextRow(window: TextWindow, dialect: Dialect): Promise<Row | undefined> {
  while (window.unread > 0 || !window.isFinal) {
    const { line, position } = window
    let row: ReturnType<typeof parseRow>
    try {
      row = parseRow(window.text, position, dialect, window.isFinal)
    } catch (error) {
      throw atLine(line, error)
    }
    if (row ? row.end - position > MAX_RECORD : !(await window.grow()))
      throw new FileProblem(line, `A row may have at most ${MAX_RECORD_TEXT}. A closing quote may be missing.`)
    if (!row) continue
    window.advance(row.end)
    if (row.fields.some(field => field.trim() !== '')) return { line, fields: row.fields, length: row.end - position }
  }
  return undefined
}

/** Parses the row at `start`, and returns undefined if it may go on after the text. Errors: BadValue. */
export function parseRow(
  text: string,
  start: number,
  { delimiter, isPadded, isImport }: Dialect,
  isFinal: boolean,
): { fields: string[]; end: number } | undefined {
  const separator = delimiter.charCodeAt(0)
  const fields: string[] = []
  for (let at = start; ; at++) {
    if (isPadded) while (text.charCodeAt(at) === SPACE) at++
    const from = at
    if (text.charCodeAt(at) === QUOTE) {
      const firstEnd = text.indexOf('"', at + 1) + 1
      at = firstEnd
      while (at > 0 && at < text.length && text.charCodeAt(at) === QUOTE) at = text.indexOf('"', at + 1) + 1
      if (at === 0 && isFinal) throw new BadValue('A quoted field does not end.')
      if (at === 0) return undefined
      const field = text.slice(from + 1, at - 1)
      fields.push(at === firstEnd ? field : field.replace(/""/g, '"'))
      if (separator !== SPACE && !isImport) while (text.charCodeAt(at) === SPACE) at++
    } else if (isImport) {
      // An import passes one row at a time, so there is no line end to look for.
      const end = text.indexOf(delimiter, at)
      at = end < 0 ? text.length : end
      fields.push(text.slice(from, at))
    } else {
      for (; at < text.length; at++) {
        const code = text.charCodeAt(at)
        if (code === separator || isLineEnd(code)) break
        if (code === 0) throw new BadValue('The file contains zero bytes, so it is not text.')
      }
      fields.push(isPadded ? text.slice(from, at).trimEnd() : text.slice(from, at))
    }
    if (at === text.length) return isFinal ? { fields, end: at } : undefined
    if (isLineEnd(text.charCodeAt(at))) return { fields, end: at + (text.startsWith('\r\n', at) ? 2 : 1) }
    if (text.charCodeAt(at) !== separator)
      throw new BadValue('Text follows the closing quote of a field. Write a quote inside a field as "".')
    if (fields.length === MAX_COLUMNS && !isImport) throw new BadValue('A row may have at most 16,384 fields.')
  }
}
