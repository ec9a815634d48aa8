/** Chooses the types of CSV columns from their first rows, and converts cells. A doubtful cell is an error. */
import type { AttributeType, AttributeValue } from '../model/item.ts'
import type { Attributes } from './attributes.ts'
import { documentTypeOf, jsonIn, taggedValue } from './cell-values.ts'
import type { Header } from './csv-header.ts'
import { inUsualForm, isPlaceholder, isRounded, markShownBy, numberIn } from './csv-numbers.ts'
import type { Row } from './csv-rows.ts'
import type { KnownTypes } from './known-types.ts'
import { Notes } from './notes.ts'
import { BadValue, type ColumnType, type DecimalMark, quoted, type ReadOptions } from './options.ts'
import { exactNumber, hasLeadingZero } from './scalars.ts'
import { titleOf, unescapeFormulas } from './typed-csv.ts'

export type Column = {
  /** A column without a name in the header is called `column 3`, for example. */
  name: string
  /** Undefined while the column has been empty or null. Its first other value then decides. */
  type: ColumnType | undefined
  source: 'table' | 'user' | 'header' | 'values'
  /** Says why a column with numbers or Booleans in it is text. */
  note?: string
  /** The first cells that are not empty. */
  examples: string[]
}

type Cell = { line: number; text: string }

const EXAMPLES = 3
/** AWS's console writes NULL like this, in a column of any type. */
const NULL = 'null'
const BOOLEAN = /^\s*(true|false)\s*$/i
/** People write `="007"` to keep a spreadsheet from taking a text for a number. */
const PROTECTED_TEXT = /^="([^"]*)"$/
/** A CSV file without types may show sets and binary values like this. */
const DISPLAYED_VALUE = /^(<<("|-?\d|base64\().*>>|base64\([\w+/=]*\))$/
const SET_IN_BRACES = /^\{\s*"[^"]*"\s*[,}]/
const MAX_HINTS = 20
/** The columns share this many remembered numbers, which bounds the memory. */
const MAX_SPELLINGS = 100_000

export class Columns {
  readonly #attributes: Attributes
  readonly #options: ReadOptions
  readonly #header: Header
  /** The decimal mark of each column, and that of the file for columns that show none. */
  readonly #marks: (DecimalMark | undefined)[]
  readonly #fileMark: DecimalMark | undefined
  readonly #known: KnownTypes | undefined
  readonly #notes: Notes
  /** The error for each column whose inferred type contradicts the known ones. Its first value raises it. */
  readonly #conflicts = new Map<string, BadValue>()
  /** The first cell for each number in a column whose type is inferred. */
  readonly #spellings: Map<string, Cell>[] = []
  readonly list: Column[]

  constructor(header: Header, sample: Row[], attributes: Attributes, options: ReadOptions, known?: KnownTypes) {
    this.#known = known
    this.#notes = new Notes(options.onNote)
    this.#attributes = attributes
    this.#options = options
    this.#header = header
    const cells = header.names.map((): Cell[] => [])
    for (const { line, fields } of sample)
      for (const [i, text] of fields.entries())
        if (text.trim() !== '') cells[i]?.push({ line, text: this.#unescaped(text).trim() })
    this.list = header.names.map((title, i): Column => {
      const name = title || `column ${i + 1}`
      const type = attributes.typeOf(name)
      const values = cells[i]!.filter(({ text }) => text !== NULL)
      const examples = values.slice(0, EXAMPLES).map(({ text }) => text)
      const stated = header.types?.[i]
      if (stated && !attributes.isChosen(name)) return { name, type: stated, source: 'header', examples }
      if (!type) return { name, source: 'values', examples, ...this.#infer(name, values) }
      return { name, type, source: attributes.defined.has(name) ? 'table' : 'user', examples }
    })
    const shown = this.list.map(({ type }, i) =>
      type === 'N' ? cells[i]!.flatMap(({ text }) => markShownBy(inUsualForm(text)) ?? []) : [],
    )
    this.#marks = shown.map(marks => options.decimal ?? marks.find(mark => this.#isCredible(mark)))
    const inFile = new Set([...shown.flat(), ...(header.delimiter === ',' ? (['.'] as const) : [])])
    this.#fileMark = inFile.size === 1 ? [...inFile][0] : undefined
    for (const hint of this.list.flatMap(column => this.#hint(column) ?? []).slice(0, MAX_HINTS)) options.onNote?.(hint)
  }

  /** Returns undefined for a cell that gives no attribute. Errors: BadValue. */
  value(index: number, field: string, line: number): AttributeValue | undefined {
    const column = this.list[index]!
    const { name } = column
    if (field === '' || column.type === 'SKIP' || (column.type !== 'S' && field.trim() === '')) return undefined
    if (this.#header.names[index] === '' && column.source === 'values') {
      const option = this.#options.optionName('types', 'SKIP', name)
      throw new BadValue(`The header has no name for ${name}, which holds ${quoted(field)}. Add one, or use ${option}.`)
    }
    if (field.trim() === NULL && this.#meansNull(column, line)) return { NULL: true }
    const text = field.startsWith('="') ? field.replace(PROTECTED_TEXT, '$1') : this.#unescaped(field)
    const tagged = this.#header.types && taggedValue(text)
    if (tagged) return tagged
    if (!column.type) Object.assign(column, this.#infer(name, [{ line, text: text.trim() }]))
    if (this.#conflicts.size > 0 && this.#conflicts.has(name)) throw this.#conflicts.get(name)
    const type = column.type as Exclude<ColumnType, 'SKIP'>
    if (column.source === 'values' || column.source === 'table') this.#refuseDoubtful(column, text)
    if (text.includes('E+') && isRounded(text) && !this.#attributes.isChosen(name))
      throw new BadValue(
        `In ${quoted(name)}, ${quoted(text)} looks like a long number that a spreadsheet has rounded. Format the ` +
          `column as text and save it again. To accept it, use ${this.#options.optionName('types', type, name)}.`,
      )
    if ((type === 'N' || type === 'BOOL') && isPlaceholder(text.trim()))
      return this.#leaveOut(column, text.trim(), line)
    if (type === 'BOOL' && column.source === 'values' && !BOOLEAN.test(text))
      throw this.#attributes.refusal(name, `${quoted(text)} is neither true nor false.`)
    const value = this.#attributes.convert(name, type, type === 'N' ? this.#number(index, text.trim()) : text)
    if (type === 'N' && column.source === 'values') this.#refuseSecondSpelling(index, value.N!, text.trim(), line)
    return value
  }

  /** The versions 1.1 and 1.10 differ, but the prices 1.1 and 1.10 do not. Only the user knows which they are. */
  #refuseSecondSpelling(index: number, number: string, text: string, line: number): void {
    const spellings = (this.#spellings[index] ??= new Map())
    const first = spellings.get(number)
    if (first && first.text !== text) {
      const { name } = this.list[index]!
      const problem = `${quoted(text)} would become the same number as ${quoted(first.text)} of line ${first.line}.`
      throw this.#attributes.refusal(
        name,
        `${problem} To accept that, use ${this.#options.optionName('types', 'N', name)}.`,
      )
    }
    if (first || spellings.size >= MAX_SPELLINGS / this.list.length) return
    // A part of a string keeps the whole string in memory, and a clone does not.
    const own = structuredClone(text)
    spellings.set(number === text ? own : structuredClone(number), { line, text: own })
  }

  /** A key cannot be NULL. The word is also valid as text and as base64, so a note says how it is read there. */
  #meansNull({ name, type, source }: Column, line: number): boolean {
    const isKey = this.#attributes.defined.has(name)
    if (type !== undefined && type !== 'S' && type !== 'B') return !isKey
    if (source === 'header' || (type === 'S' && this.#attributes.isChosen(name))) return false
    this.#notes.once('null', name, () => {
      const start = `Line ${line}: In ${quoted(name)}, null is stored as`
      if (isKey) return `${start} ${type}, because a key cannot be NULL.`
      return `${start} NULL. To store it as text, use ${this.#options.optionName('types', 'S', name)}.`
    })
    return !isKey
  }

  /** Placeholders need the user's word that the column has numbers or Booleans. */
  #leaveOut({ name, type }: Column, text: string, line: number): undefined {
    if (!this.#attributes.isChosen(name)) {
      const fix = `To leave out such cells, use ${this.#options.optionName('types', type!, name)}.`
      throw this.#attributes.refusal(name, `${quoted(text)} is among ${type === 'N' ? 'numbers' : 'Booleans'}. ${fix}`)
    }
    const sentence = () => `Line ${line}: In ${quoted(name)}, cells such as ${quoted(text)} are left out.`
    this.#notes.once('placeholder', name, sentence)
    return undefined
  }

  #unescaped(field: string): string {
    return this.#header.types ? unescapeFormulas(field) : field
  }

  /** Numbers and Booleans lose nothing as text, so they follow the other items. Any other difference is an error. */
  #infer(name: string, cells: Cell[]): Pick<Column, 'type' | 'note'> {
    const inferred = inferType(cells)
    const { type } = inferred
    const known = this.#known?.get(name)?.types
    if (!type || !known) return inferred
    const option = (choice: string) => this.#options.optionName('types', choice, name)
    const other = [...known].find(each => each !== type)
    if (!other) return inferred
    if (known.has(type)) {
      this.#notes.once('types', name, () => {
        const doubt = `${quoted(name)} is stored as ${type}, but also has the type ${other} in the table or in an earlier file.`
        return `${doubt} To choose, use ${option(other)} or ${option(type)}.`
      })
      return inferred
    }
    if (known.has('S') && (type === 'N' || type === 'BOOL'))
      return { type: 'S', note: 'other items of the table have text there' }
    const reason = inferred.note ? `, because ${inferred.note}` : ''
    const problem =
      `${quoted(name)} has the type ${other} in the table or in an earlier file, but ${type} here${reason}. ` +
      `Use ${option(other)} or ${option(type)}.`
    this.#conflicts.set(name, new BadValue(problem))
    return inferred
  }

  /** Refuses the cells of exported tables that would otherwise be stored as another value. */
  #refuseDoubtful({ name, type, source }: Column, text: string): void {
    const attributes = this.#attributes
    const { optionName } = this.#options
    if (type === 'S' && !this.#header.types && unescapeFormulas(text) !== text && !attributes.isChosen(name)) {
      const titles = attributes.keyNames.map(key => quoted(titleOf(key, attributes.defined.get(key)!)))
      throw new BadValue(
        `In ${quoted(name)}, ${quoted(text)} has an apostrophe that may only protect it from spreadsheets. To remove such ` +
          `apostrophes, write the key in the header as ${titles.join(' and ')}. To keep them, use ${optionName('types', 'S', name)}.`,
      )
    }
    if (source !== 'values') return
    if (DISPLAYED_VALUE.test(text))
      throw attributes.refusal(name, `${quoted(text)} comes from a download without types. Download the table again.`)
    const isMixed =
      type === 'L' || type === 'M'
        ? text.trimStart()[0] !== (type === 'L' ? '[' : '{')
        : text.length > 2 && documentTypeOf(text) !== undefined
    if (!isMixed) return
    const fix = `To let each cell decide, use ${optionName('types', 'MIXED', name)}.`
    throw attributes.refusal(name, `${quoted(text)} does not have the type ${type} of the other cells. ${fix}`)
  }

  /** Tables also hold JSON as text, so such cells are no error. */
  #hint({ name, type, source, examples }: Column): string | undefined {
    const [first = ''] = examples
    const use = (choice: string) => `use ${this.#options.optionName('types', choice, name)}.`
    const typed = type === 'JSON' && first.length > 2 && documentTypeOf(first)
    if (typed) return `${quoted(name)} is read as plain JSON. To read it as DynamoDB JSON, ${use(typed)}`
    if (type !== 'S' || source !== 'values' || !/^[[{]/.test(first) || this.#conflicts.has(name)) return undefined
    if (SET_IN_BRACES.test(first)) return `${quoted(name)} is stored as text. For sets of strings, ${use('SS')}`
    return jsonIn(first) ? `${quoted(name)} is stored as text. For lists and maps, ${use('JSON')}` : undefined
  }

  /** Unusual cells need the user's word that the column has numbers. */
  #number(index: number, cell: string): string {
    if (/^-?\d+$/.test(cell)) return cell
    const { name } = this.list[index]!
    const text = inUsualForm(cell)
    if (text === cell || this.#attributes.isChosen(name)) return this.#withDecimalPoint(index, text)
    if (!isQuantity(text)) throw this.#attributes.refusal(name, `${quoted(cell)} is not a number.`)
    const fix = `To read it as ${text}, use ${this.#options.optionName('types', 'N', name)}.`
    throw this.#attributes.refusal(name, `${quoted(cell)} is among numbers. ${fix}`)
  }

  /** Where commas separate the fields, `1,5` may be a list, so only the user can choose the decimal comma. */
  #isCredible(mark: DecimalMark | undefined): boolean {
    return mark !== this.#header.delimiter
  }

  #withDecimalPoint(index: number, text: string): string {
    const point = numberIn(text, '.')
    const comma = numberIn(text, ',')
    if (point === comma && point !== undefined) return point
    const { name } = this.list[index]!
    if (point === undefined && comma === undefined) {
      if (this.list[index]!.source !== 'values' && /^\d+e\d+$/i.test(text)) return text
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

function inferType(cells: Cell[]): { type: AttributeType | undefined; note?: string } {
  if (cells.length === 0) return { type: undefined }
  // An empty list or map decides only if the column has nothing else.
  const areEmpty = cells.every(({ text }) => text === '[]' || text === '{}')
  const document = cells.find(({ text }) => (areEmpty || text.length > 2) && documentTypeOf(text))
  if (document) return { type: documentTypeOf(document.text) }
  // A placeholder is an error later, because it should not turn a column of numbers or Booleans into text.
  const values = cells.filter(({ text }) => !isPlaceholder(text))
  const hasNumbers = values.some(({ text }) => isQuantity(text))
  if (!hasNumbers && !values.some(({ text }) => BOOLEAN.test(text))) return { type: 'S' }
  const other = values.find(
    ({ text }) => !(hasNumbers ? isQuantity(text) || isQuantity(inUsualForm(text)) : BOOLEAN.test(text)),
  )
  if (!other) return { type: hasNumbers ? 'N' : 'BOOL' }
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
