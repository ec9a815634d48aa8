/**
 * Describes the expressions of a request without its values. A text may be invalid or cut off, so it is not parsed.
 * Only the tokens that cannot be values are kept, and every other token becomes a question mark.
 */
import { getOwn } from '../../data/model/item.ts'

type Names = Record<string, string | null>
type Conditions = Record<string, { ComparisonOperator?: string; Exists?: boolean } | null>

/** The members of an item operation's input, or of one of its parts, that say what it does. */
export type DescribedInput = { [_ in keyof typeof EXPRESSIONS]?: string } & {
  [_ in keyof typeof LEGACY_CONDITIONS]?: Conditions
} & {
  TableName?: string
  IndexName?: string
  ExpressionAttributeNames?: Names
  ConditionalOperator?: string
  Statement?: string
  Statements?: (DescribedInput | null)[]
  TransactStatements?: (DescribedInput | null)[]
  TransactItems?: (Record<string, DescribedInput | null | undefined> | null)[]
}

const EXPRESSIONS = {
  KeyConditionExpression: 'key',
  FilterExpression: 'filter',
  SearchConditionExpression: 'filter',
  UpdateExpression: 'update',
  ConditionExpression: 'condition',
}
const LEGACY_CONDITIONS = { KeyConditions: 'key', QueryFilter: 'filter', ScanFilter: 'filter', Expected: 'condition' }
const EXPRESSION_MEMBERS = Object.keys(EXPRESSIONS) as (keyof typeof EXPRESSIONS)[]
const LEGACY_MEMBERS = Object.keys(LEGACY_CONDITIONS) as (keyof typeof LEGACY_CONDITIONS)[]

export const MAX_TEXT_LENGTH = 300
/** These limits bound the work for one request. */
const MAX_SOURCE_LENGTH = 1000
const MAX_PARTS = 3

/** A comment, string or quoted name without an end reaches to the end of the text, as does any literal in backticks. */
const TOKEN =
  /(\s+|--.*|\/\*[\s\S]*?(?:\*\/|$))|'(?:[^']|'')*'?|"(?:[^"]|"")*"?|`[\s\S]*|[-+]?\.?\d(?:[eE][-+]|[\w.])*|[#:]?[\w$]+|<[>=<]|>[>=]|!=|[\s\S]/gu
const PUNCTUATION = /^[-+*=<>!()[\]{},.:;?]+$/
const NAME = /^[a-z_$"]/i
const PLACEHOLDER = /^[#:]\w/
const STATEMENT_TABLE = /\b(?:from|into|update)\b ?(?:"([^"]*)"|(\w+))/i

const setOf = (words: string) => new Set(words.split(' '))
const CONSTANTS = setOf('TRUE FALSE NULL')
const FUNCTIONS = setOf(
  'ATTRIBUTE_EXISTS ATTRIBUTE_NOT_EXISTS ATTRIBUTE_TYPE BEGINS_WITH CONTAINS IF_NOT_EXISTS LIST_APPEND SET_ADD SET_DELETE SIZE',
)
const BEFORE_NAME = setOf('FROM INTO UPDATE WHERE SET REMOVE BY')
const AFTER_NAME = setOf('= < > <= >= <> != BETWEEN IN IS . [')
const KEYWORDS = setOf(
  'SELECT FROM WHERE ORDER BY ASC DESC INSERT INTO VALUE UPDATE SET REMOVE DELETE RETURNING ALL MODIFIED OLD NEW ' +
    'EXISTS AND OR NOT BETWEEN IN IS MISSING',
)

/** Returns an empty text for a request without expressions. */
export function requestText(input: DescribedInput, table: string): string {
  const parts = partTexts(input, table)
  const text = parts ? [...new Set(parts)].filter(Boolean).join(' | ') : partText(input)
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH - 1).toWellFormed()}…` : text
}

/** Describes the first parts of a batch or transaction for `table`, because a reader may have no access to the others. */
function partTexts(input: DescribedInput, table: string): string[] | undefined {
  const statements = input.Statements ?? input.TransactStatements
  if (statements)
    return statements
      .flatMap(part => (part?.Statement?.includes(table) ? [part.Statement] : []))
      .slice(0, MAX_PARTS)
      .map(statementText)
      .filter(text => STATEMENT_TABLE.exec(text)?.slice(1).includes(table))
  return input.TransactItems?.flatMap(item => Object.values(item ?? {}))
    .flatMap(part => (part?.TableName?.split('/').at(-1) === table ? [part] : []))
    .slice(0, MAX_PARTS)
    .map(partText)
}

function partText(part: DescribedInput): string {
  if (part.Statement) return statementText(part.Statement)
  const texts: string[] = []
  for (const member of EXPRESSION_MEMBERS) {
    const source = part[member]
    if (source) texts.push(`${EXPRESSIONS[member]}: ${expressionText(source, part.ExpressionAttributeNames ?? {})}`)
  }
  for (const member of LEGACY_MEMBERS) {
    const conditions = part[member]
    const operator = member !== 'KeyConditions' && part.ConditionalOperator === 'OR' ? ' OR ' : ' AND '
    if (conditions) texts.push(`${LEGACY_CONDITIONS[member]}: ${legacyTerms(conditions).join(operator)}`)
  }
  return texts.join('; ')
}

function legacyTerms(conditions: Conditions): string[] {
  return Object.entries(conditions)
    .slice(0, MAX_TEXT_LENGTH)
    .map(([name, condition]) => {
      const operator = condition?.ComparisonOperator ?? (condition?.Exists === false ? 'NULL' : 'EQ')
      return `${name.slice(0, MAX_TEXT_LENGTH)} ${operator}${operator.endsWith('NULL') ? '' : ' ?'}`
    })
}

/** The placeholder of a map's member is not resolved, because applications often use data as such names. */
function expressionText(source: string, names: Names): string {
  return rewritten(source, (token, at, words) => {
    if (token.startsWith('#') && words[at - 1] !== '.') return getOwn(names, token)?.slice(0, MAX_TEXT_LENGTH) ?? token
    return PLACEHOLDER.test(token) || /^[a-z_]/i.test(token) ? token : '?'
  })
}

/** A value in double quotes, or with a quote that is not escaped, looks like a name. Its position tells them apart. */
function statementText(source: string): string {
  return rewritten(source, (token, at, words) => {
    const word = words[at]!
    if (KEYWORDS.has(word) || FUNCTIONS.has(word)) return token
    return NAME.test(token) && !CONSTANTS.has(word) && isNamePosition(words, at) ? token : '?'
  })
}

function isNamePosition(words: string[], at: number): boolean {
  const [third, second = '', previous = '', next = ''] = [-3, -2, -1, 1].map(offset => words[at + offset])
  if (words[0] === 'SELECT' && at < words.indexOf('FROM')) return true
  if (previous === '.') return third === 'FROM' || AFTER_NAME.has(next)
  if (previous === '(' && FUNCTIONS.has(second)) return true
  return BEFORE_NAME.has(previous) || (AFTER_NAME.has(next) && !AFTER_NAME.has(previous))
}

/** Drops comments and keeps punctuation. `show` gets every other token, its position, and all tokens in upper case. */
function rewritten(source: string, show: (token: string, at: number, words: string[]) => string): string {
  const matches = [...source.slice(0, MAX_SOURCE_LENGTH).matchAll(TOKEN)]
  const words = matches.filter(([, space]) => !space).map(([token]) => token.toUpperCase())
  let at = -1
  const shown = matches.map(([token, space]) => {
    if (space) return ' '
    at += 1
    return PUNCTUATION.test(token) ? token : show(token, at, words)
  })
  if (source.length > MAX_SOURCE_LENGTH) shown.push('…')
  return shown.join('').replaceAll(/ +/g, ' ').trim()
}
