/** Chooses the types of CSV columns from their first rows, and converts cells. A doubtful cell is an error. */
import type { AttributeValue } from '../model/item.ts'
import type { Attributes } from './attributes.ts'
import type { Header } from './csv-header.ts'
import { inUsualForm, isPlaceholder, isRounded, markShownBy, numberIn } from './csv-numbers.ts'
import type { Row } from './csv-rows.ts'
import { BadValue, type ColumnType, type DecimalMark, quoted, type ReadOptions } from './options.ts'
import { exactNumber, hasLeadingZero } from './scalars.ts'

export type Column = {
  /** A column without a name in the header is called `column 3`, for example. */
  name: string
  /** Undefined while the column has been empty. Its first value then decides. */
  type: ColumnType | undefined
  source: 'table' | 'user' | 'values'
  /** Says why a column with numbers in it is text. */
  note?: string
  /** The first cells that are not empty. */
  examples: string[]
}

type Cell = { line: number; text: string }

const EXAMPLES = 3
const BOOLEAN = /^\s*(true|false)\s*$/i
/** People write `="007"` to keep a spreadsheet from taking a text for a number. */
const PROTECTED_TEXT = /^="([^"]*)"$/

export class Columns {
  readonly #attributes: Attributes
  readonly #options: ReadOptions
  readonly #header: Header
  /** The decimal mark of each column, and that of the file for columns that show none. */
  readonly #marks: (DecimalMark | undefined)[]
  readonly #fileMark: DecimalMark | undefined
  readonly list: Column[]

  constructor(header: Header, sample: Row[], attributes: Attributes, options: ReadOptions) {
    this.#attributes = attributes
    this.#options = options
    this.#header = header
    const cells = header.names.map((): Cell[] => [])
    for (const { line, fields } of sample)
      for (const [i, text] of fields.entries()) if (text.trim() !== '') cells[i]?.push({ line, text: text.trim() })
    this.list = header.names.map((title, i): Column => {
      const name = title || `column ${i + 1}`
      const type = attributes.typeOf(name)
      const examples = cells[i]!.slice(0, EXAMPLES).map(({ text }) => text)
      if (!type) return { name, source: 'values', examples, ...inferType(cells[i]!) }
      return { name, type, source: attributes.defined.has(name) ? 'table' : 'user', examples }
    })
    const shown = this.list.map(({ type }, i) =>
      type === 'N' ? cells[i]!.flatMap(({ text }) => markShownBy(inUsualForm(text)) ?? []) : [],
    )
    this.#marks = shown.map(marks => options.decimal ?? marks.find(mark => this.#isCredible(mark)))
    const inFile = new Set([...shown.flat(), ...(header.delimiter === ',' ? (['.'] as const) : [])])
    this.#fileMark = inFile.size === 1 ? [...inFile][0] : undefined
  }

  /** Returns undefined for a cell that gives no attribute. Errors: BadValue. */
  value(index: number, field: string): AttributeValue | undefined {
    const column = this.list[index]!
    const { name } = column
    if (field === '' || column.type === 'SKIP' || (column.type !== 'S' && field.trim() === '')) return undefined
    if (this.#header.names[index] === '' && column.source === 'values') {
      const option = this.#options.optionName('types', 'SKIP', name)
      throw new BadValue(`The header has no name for ${name}, which holds ${quoted(field)}. Add one, or use ${option}.`)
    }
    column.type ??= inferType([{ line: 0, text: field.trim() }]).type!
    const type = column.type as Exclude<ColumnType, 'SKIP'>
    const text = field.startsWith('="') ? field.replace(PROTECTED_TEXT, '$1') : field
    if (text.includes('E+') && isRounded(text) && !this.#attributes.isChosen(name))
      throw new BadValue(
        `In ${quoted(name)}, ${quoted(text)} looks like a long number that a spreadsheet has rounded. Format the ` +
          `column as text and save it again. To accept it, use ${this.#options.optionName('types', type, name)}.`,
      )
    if (type === 'BOOL' && column.source === 'values' && !BOOLEAN.test(text))
      throw this.#attributes.refusal(name, `${quoted(text)} is neither true nor false.`)
    const usual = type === 'N' ? this.#number(index, text.trim()) : text
    return usual === undefined ? undefined : this.#attributes.convert(name, type, usual)
  }

  /** Returns undefined for a placeholder. Unusual cells need the user's word that the column has numbers. */
  #number(index: number, cell: string): string | undefined {
    if (/^-?\d+$/.test(cell)) return cell
    const { name } = this.list[index]!
    const text = isPlaceholder(cell) ? undefined : inUsualForm(cell)
    if (text === cell || this.#attributes.isChosen(name)) return text && this.#withDecimalPoint(index, text)
    if (text !== undefined && !isQuantity(text))
      throw this.#attributes.refusal(name, `${quoted(cell)} is not a number.`)
    const action = text === undefined ? 'leave out such cells' : `read it as ${text}`
    const fix = `To ${action}, use ${this.#options.optionName('types', 'N', name)}.`
    throw this.#attributes.refusal(name, `${quoted(cell)} is among numbers. ${fix}`)
  }

  /** Where commas separate the fields, `1,5` may be a list, so only the user can choose the decimal comma. */
  #isCredible(mark: DecimalMark | undefined): boolean {
    return mark !== this.#header.delimiter
  }

  #withDecimalPoint(index: number, text: string): string {
    const [point, comma] = [numberIn(text, '.'), numberIn(text, ',')]
    if (point === comma && point !== undefined) return point
    const { name } = this.list[index]!
    if (point === undefined && comma === undefined) {
      if (this.#attributes.typeOf(name) && /^\d+e\d+$/i.test(text)) return text
      throw this.#attributes.refusal(name, `${quoted(text)} is not a number.`)
    }
    // The mark of other columns settles a decimal mark, but does not make a grouping of what may be a list or a code.
    const mark = this.#marks[index] ?? (this.#fileMark && text.includes(this.#fileMark) ? this.#fileMark : undefined)
    const chosen = mark ?? [markShownBy(text)].find(shown => this.#isCredible(shown))
    const number = chosen && (chosen === '.' ? point : comma)
    if (number !== undefined) {
      this.#marks[index] = chosen
      return number
    }
    const { optionName } = this.#options
    const readings = [
      ...(point === undefined ? [] : [`If it means ${point}, use ${optionName('decimal', '.')}.`]),
      ...(comma === undefined ? [] : [`If it means ${comma}, use ${optionName('decimal', ',')}.`]),
    ]
    const doubt = chosen ? `does not fit the decimal mark "${chosen}"` : 'is ambiguous'
    throw this.#attributes.refusal(name, `${quoted(text)} ${doubt}. ${readings.join(' ')}`)
  }
}

function inferType(cells: Cell[]): Pick<Column, 'type' | 'note'> {
  if (cells.length === 0) return { type: undefined }
  if (cells.every(({ text }) => BOOLEAN.test(text))) return { type: 'BOOL' }
  const other = cells.find(({ text }) => !isQuantity(text))
  if (!other) return { type: 'N' }
  if (!cells.some(({ text }) => isQuantity(text))) return { type: 'S' }
  // Such a cell is an error, because it should not turn a column of numbers into text.
  if (cells.every(({ text }) => isPlaceholder(text) || isQuantity(inUsualForm(text)))) return { type: 'N' }
  return { type: 'S', note: `line ${other.line} has ${quoted(other.text)}` }
}

/** Tells whether a number would keep all of the text. Digits in groups with plain spaces are often phone numbers. */
function isQuantity(text: string): boolean {
  const number = numberIn(text, '.') ?? numberIn(text, ',')
  if (number === undefined || hasLeadingZero(number) || /^\d+( \d+)+$/.test(text)) return false
  try {
    exactNumber(number)
    return true
  } catch {
    return false
  }
}
