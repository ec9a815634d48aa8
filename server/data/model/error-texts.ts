/**
 * The rules behind DynamoDB's validation messages. AWS is rewording these messages one operation at a time, so the same
 * fault reads differently depending on the operation. Validation throws errors that carry both the current and the older
 * text, and the operation selects one with `reworded`. When AWS changes an operation, edit its line in `WORDING`.
 */
import { DynamoError, VALIDATE, validation } from './errors.ts'

/** `prefixed` is the current text after "1 validation error detected: ". */
type Wording = 'prefixed' | 'current' | 'older'

/** The wording of the checks that run before the table lookup, as recorded on AWS in October and November 2026. */
const WORDING = {
  PutItem: 'prefixed',
  UpdateItem: 'prefixed',
  DeleteItem: 'prefixed',
  GetItem: 'current',
  BatchGetItem: 'current',
  Query: 'current',
  Scan: 'current',
  SearchVectors: 'current',
  TransactGetItems: 'current',
  TransactWriteItems: 'current',
  BatchWriteItem: 'older',
  PartiQL: 'older',
} satisfies Record<string, Wording>

export type WordedOperation = keyof typeof WORDING

const INVALID = 'One or more parameter values were invalid: '
const NOT_NUMERIC = 'The parameter cannot be converted to a numeric value'
const OVERFLOW = 'Number overflow. Attempting to store a number with magnitude larger than supported range'
const UNDERFLOW = 'Number underflow. Attempting to store a number with magnitude smaller than supported range'
const ONE_TYPE = 'must contain exactly one of the supported datatypes'
const NULL_VALUE = 'The supplied Item contains a null AttributeValue'
const REVERSED = 'The BETWEEN condition was provided a range where the lower bound is greater than the upper bound'
const UNUSED_VALUES = 'ExpressionAttributeValues can only be specified when using expressions'
const LONG_EXPRESSION = 'Expression size has exceeded the maximum allowed size;'
const NESTING = 'Nesting Levels have exceeded supported limits'
const TOO_DEEP = `${NESTING}: Attributes in the item have nested levels beyond supported limit`

export const INVALID_START = 'The provided starting key is invalid'

/** The older texts name the parameter that holds an invalid value, except for these faults. */
const BARE_IN_VALUES = /^Nesting Levels|^One or more parameter values were invalid: Null attribute/
const BARE_IN_START_KEY = /Input collection|An number set|to a numeric value|magnitude|38 significant digits/

/** A ValidationException in two wordings. Without a current text, every operation prints the older one unprefixed. */
class WordedError extends DynamoError {
  readonly current: string | undefined
  readonly older: string

  constructor(current: string | undefined, older: string) {
    super(VALIDATE, 'ValidationException', current ?? older)
    this.current = current
    this.older = older
  }
}

const both = (current: string, older = current): DynamoError => new WordedError(current, older)
const olderOnly = (older: string): DynamoError => new WordedError(undefined, older)

/** The errors for invalid values and sizes, and all others that have two wordings. */
export const refusals = {
  notNumeric: (text: string) => both(`${NOT_NUMERIC}: ${text}`, text === '' ? NOT_NUMERIC : `${NOT_NUMERIC}: ${text}`),
  outOfRange,
  tooManyDigits: () => both('Attempting to store more than 38 significant digits in a Number'),
  inexactResult: () => both(OVERFLOW),
  noType: () => olderOnly(`Supplied AttributeValue is empty, ${ONE_TYPE}`),
  severalTypes: () => olderOnly(`Supplied AttributeValue has more than one datatypes set, ${ONE_TYPE}`),
  jsonNull: (name?: string) => olderOnly(name === undefined ? NULL_VALUE : `${NULL_VALUE}: ${name} is null`),
  falseNull: () => both(`${INVALID}Null attribute value types must have the value of true`),
  tooDeep: () => both(TOO_DEEP),
  tooWide: (limit: number) => validation(`The maps, sets and lists of the request have more than ${limit} members`),
  emptyName: () => both(`${INVALID}Empty attribute name`, 'Empty attribute name'),
  longName: (limit: number, key?: string) =>
    both(`Attribute name is too large, must be less than ${limit + 1} bytes${key ? ` for key ${key}` : ''}`),
  emptyStringSet: () => both(`${INVALID}An string set  may not be empty`),
  emptyNumberSet: () => both(`${INVALID}An number set  may not be empty`),
  emptyBinarySet: () => both(`${INVALID}Binary sets should not be empty`),
  duplicateStrings,
  duplicateNumbers: () =>
    both(`${INVALID}Input collection contains duplicates.`, 'Input collection contains duplicates'),
  duplicateBinaries,
  itemTooLarge: () => olderOnly('Item size has exceeded the maximum allowed size'),
  updateTooLarge: () => validation('Item size to update has exceeded the maximum allowed size'),
  responseTooLarge: () => validation('Payload in response is too large.'),
  placeholdersTooLarge: (parameter: string) => both(`${parameter} exceeds max size`),
  expressionTooLong: (label: string, bytes: number) =>
    both(`Invalid ${label}: ${LONG_EXPRESSION}`, `Invalid ${label}: ${LONG_EXPRESSION} expression size: ${bytes}`),
  reversedRange: () => both(INVALID + REVERSED, REVERSED),
  valuesWithoutExpression: (absent: string[]) =>
    both(UNUSED_VALUES, `${UNUSED_VALUES}: ${absent.join(' and ')} ${absent.length > 1 ? 'are' : 'is'} null`),
}

/** Runs `check` and rethrows its ValidationException in the wording of `operation`. */
export function reworded<T>(operation: WordedOperation, check: () => T): T {
  try {
    return check()
  } catch (error) {
    if (!isValidation(error)) throw error
    const { current, older } = textsOf(error)
    const wording: Wording = WORDING[operation]
    if (current === undefined || wording === 'older') throw validation(older)
    throw validation(wording === 'prefixed' ? violationsText([current]) : current)
  }
}

/** Joins violations into one message that begins with their count. */
export function violationsText(violations: string[]): string {
  const count = violations.length === 1 ? '1 validation error' : `${violations.length} validation errors`
  return `${count} detected: ${violations.join('; ')}`
}

/** Returns the message for a wrong number of operands of a function or of IN. */
export function miscountText(name: string, count: number): string {
  if (name === 'IN') return `The IN operator is provided with too many operands; number of operands: ${count}`
  return `Incorrect number of operands for operator or function; operator or function: ${name}, number of operands: ${count}`
}

/** Returns the message for a transaction of more than 4 MB. Several clients match on its text. */
export function transactionTooLargeText(bytes: number): string {
  return `Transaction payload size cannot exceed 4MB. Payload Size: ${bytes}`
}

/** Returns the error for an invalid member of ExpressionAttributeValues. */
export function inExpressionValue(error: unknown, key: string): unknown {
  return located(
    error,
    BARE_IN_VALUES,
    text => `ExpressionAttributeValues contains invalid value: ${text} for key ${key}`,
  )
}

/** Returns the error for an invalid parameter of a PartiQL statement. */
export function inParameter(error: unknown): unknown {
  return isValidation(error) && error.message === TOO_DEEP ? validation(NESTING) : error
}

/** Returns the error for an invalid value in ExclusiveStartKey. */
export function inStartKey(error: unknown): unknown {
  return located(error, BARE_IN_START_KEY, text => `${INVALID_START}: ${text}`)
}

/** Returns the error for an item that also contains a JSON null. Such items always get the older texts. */
export function besideJsonNull(error: unknown): unknown {
  return isValidation(error) ? olderOnly(textsOf(error).older) : error
}

function located(error: unknown, bare: RegExp, locate: (text: string) => string): unknown {
  if (!isValidation(error)) return error
  const { current, older } = textsOf(error)
  return bare.test(older) ? error : new WordedError(current, locate(older))
}

function isValidation(error: unknown): error is DynamoError {
  return error instanceof DynamoError && error.code === 'ValidationException'
}

function textsOf(error: DynamoError): { current: string | undefined; older: string } {
  return error instanceof WordedError ? error : { current: error.message, older: error.message }
}

/**
 * `magnitude` is the power of ten of the first digit. The current texts treat an exponent beyond 64 bits as malformed.
 * The older ones do so beyond 32 bits, and their position of the decimal point wraps around at 32 bits.
 */
function outOfRange(magnitude: number, text = ''): DynamoError {
  // A double cannot tell the exponents near 64 bits apart. Twenty significant digits are beyond them in any case.
  const [, sign = '', digits = '0'] = /e([+-]?)0*(\d{1,20})/i.exec(text) ?? []
  const exponent = BigInt(sign + digits)
  const message = (bits: number, point: number) => {
    if (exponent >= 2 ** (bits - 1) || exponent < -(2 ** (bits - 1))) return `${NOT_NUMERIC}: ${text}`
    return point > 0 ? OVERFLOW : UNDERFLOW
  }
  return both(message(64, magnitude + 1), message(32, (magnitude + 1) | 0))
}

function duplicateStrings(members: string[]): DynamoError {
  const text = (list: string[]) => `${INVALID}Input collection [${list.join(', ')}] contains duplicates.`
  return both(text(members.toSorted().map(member => JSON.stringify(member))), text(members))
}

/** The current text lists the distinct members in byte order, followed by the repetitions. */
function duplicateBinaries(members: string[]): DynamoError {
  const distinct = new Set<string>()
  const repeated: string[] = []
  for (const member of members) {
    if (distinct.has(member)) repeated.push(member)
    else distinct.add(member)
  }
  const sorted = Array.from(distinct, member => atob(member))
    .sort()
    .map(bytes => btoa(bytes))
  const text = (list: string) => `${INVALID}Input collection ${list}of type BS contains duplicates.`
  return both(text(JSON.stringify(sorted.concat(repeated))), text(`[${members.join(', ')}]`))
}
