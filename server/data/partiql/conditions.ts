/** Translates a WHERE clause into the syntax of condition expressions, and refuses what these cannot express. */
import type { Comparator } from '../expression/bound.ts'
import type { CallSyntax, ConditionSyntax, OperandSyntax } from '../expression/syntax.ts'
import { miscountText } from '../model/error-texts.ts'
import { booleanConstant, isAmong, not, type Value, withOperand } from './booleans.ts'
import { malformedAt, StatementFault } from './faults.ts'
import { templateOf } from './literals.ts'
import { pathOf } from './paths.ts'
import { addConstant, countOperators, positioned, type Translation } from './translation.ts'
import type { Term, TermOf } from './tree.ts'

/** Maps each function to its number of operands. `size` yields an operand, and the others yield conditions. */
export const CONDITION_FUNCTIONS = new Map([
  ['begins_with', 2],
  ['contains', 2],
  ['attribute_type', 2],
  ['attribute_exists', 1],
  ['attribute_not_exists', 1],
  ['size', 1],
])

/** The type names that may follow IS, and the attribute types that they stand for. */
const TYPES: Record<string, string> = {
  NULL: 'NULL',
  STRING: 'S',
  NUMERIC: 'N',
  NUMBER: 'N',
  BINARY: 'B',
  BLOB: 'B',
  BOOL: 'BOOL',
  BOOLEAN: 'BOOL',
  LIST: 'L',
  MAP: 'M',
  STRUCT: 'M',
  TUPLE: 'M',
}

/** The types that PartiQL has and DynamoDB lacks. */
const FOREIGN_TYPE = /^(?:INT[248]?|INTEGER|SMALLINT|FLOAT|REAL|DECIMAL|TIMESTAMP|DATE|TIME|SYMBOL|CLOB|SEXP|BAG)$/i

const MAX_CHOICES = 100

const NO_BOOLEAN = 'WHERE clause must contain an expression that resolves to a boolean'
const NO_EXPRESSION = 'The arguments to AND/OR must be Expressions'
const NO_CHOICES =
  'IN operator must have a left hand argument of type Variable Reference and right hand argument of type Seq with at ' +
  'least one member'
const NO_REFERENCE = 'The left hand side argument to IS must be a Variable Reference, Literal, or Path'

/** @param otherwise the error for a term that is no condition */
export function conditionOf(translation: Translation, term: Term, otherwise = NO_BOOLEAN): ConditionSyntax {
  const { condition } = translate(translation, term)
  if (condition === undefined) throw new StatementFault(term.token, otherwise)
  return condition
}

function translate(translation: Translation, term: Term): Value {
  switch (term.kind) {
    case 'operator':
      return { condition: operatorOf(translation, term) }
    case 'is':
      return { condition: typeTestOf(translation, term) }
    case 'call':
      return callOf(translation, term)
    case 'path':
      return { operand: pathOf(translation, term) }
    case 'missing':
      throw new StatementFault(term.token, 'MISSING must be compared using IS operator')
    default:
      return { operand: addConstant(translation, templateOf(translation, term)) }
  }
}

/** Refuses a condition that has been written out twice, because doing so again would double the size at each level. */
function argumentsOf(translation: Translation, terms: Term[]): Value[] {
  return terms.map(term => {
    const { splits } = translation
    const value = translate(translation, term)
    if (translation.splits > splits) throw malformedAt(term.token, 'Nested too deeply')
    return value
  })
}

/** For operators that refuse a Boolean operand, any Boolean constant can stand for a condition. */
function operandsOf(translation: Translation, values: Value[]): OperandSyntax[] {
  return values.map(({ operand }) => operand ?? booleanConstant(translation, true))
}

function operatorOf(translation: Translation, { token, name, operands }: TermOf<'operator'>): ConditionSyntax {
  countOperators(translation, token, name === 'and' || name === 'or' ? operands.length - 1 : 1)
  switch (name) {
    case 'and':
    case 'or':
      return { kind: name, terms: operands.map(operand => conditionOf(translation, operand, NO_EXPRESSION)) }
    case 'not':
      return not(conditionOf(translation, operands[0]!))
    case '=':
    case '<>':
    case '!=':
      return equalityOf(translation, name === '=' ? '=' : '<>', argumentsOf(translation, operands))
    case '<':
    case '<=':
    case '>':
    case '>=':
      return comparison(name, operandsOf(translation, argumentsOf(translation, operands)))
    case 'between': {
      const [operand, low, high] = operandsOf(translation, argumentsOf(translation, operands))
      return { kind: 'between', operand: operand!, low: low!, high: high! }
    }
    case 'in':
      return membershipOf(translation, operands[0]!, operands[1]!)
    default:
      throw new StatementFault(token, `Unsupported operator in Condition Expression. Operator: ${name}`)
  }
}

function comparison(comparator: Comparator, [left, right]: OperandSyntax[]): ConditionSyntax {
  return { kind: 'compare', comparator, left: left!, right: right! }
}

function equalityOf(translation: Translation, comparator: '=' | '<>', values: Value[]): ConditionSyntax {
  if (values.every(({ operand }) => operand)) return comparison(comparator, operandsOf(translation, values))
  const [result, other] = values[0]!.condition ? values : values.toReversed()
  const equal = isAmong(translation, result!, [other!])
  return comparator === '=' ? equal : not(equal)
}

function membershipOf(translation: Translation, left: Term, right: Term): ConditionSyntax {
  const elements = right.kind === 'list' || right.kind === 'bag' ? right.elements : []
  if (elements.length === 0) throw new StatementFault(right.token, NO_CHOICES)
  if (elements.length > MAX_CHOICES) throw new StatementFault(right.token, miscountText('IN', elements.length))
  const [value, ...choices] = argumentsOf(translation, [left, ...elements])
  return isAmong(translation, value!, choices)
}

/** `IS MISSING` tests whether the attribute exists, and a type name tests its value. */
function typeTestOf(translation: Translation, term: TermOf<'is'>): ConditionSyntax {
  countOperators(translation, term.token)
  if (['operator', 'is', 'call', 'parameter'].includes(term.operand.kind)) {
    throw new StatementFault(term.operand.token, NO_REFERENCE)
  }
  const operand = translate(translation, term.operand).operand!
  if (term.type.text.toUpperCase() !== 'MISSING') {
    const type = addConstant(translation, { kind: 'constant', value: { S: typeOf(translation, term) } })
    return call('attribute_type', [operand, type])
  }
  // A literal is never missing.
  return operand.kind === 'path' ? call('attribute_not_exists', [operand]) : comparison('<>', [operand, operand])
}

function typeOf(translation: Translation, { token, type }: TermOf<'is'>): string {
  const word = type.text.toUpperCase()
  if (Object.hasOwn(TYPES, word)) return TYPES[word]!
  if (!FOREIGN_TYPE.test(word)) throw malformedAt(type, 'Expected type name')
  const name = word.toLowerCase().replace(/^int(?!eger)/, 'integer')
  const message =
    `Unsupported data type for IS operator: ${word[0]}${name.slice(1)}Type. Supported data types are ` +
    '[MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT, TUPLE, LIST]'
  throw positioned(translation, token, message)
}

function call(name: string, operands: OperandSyntax[]): CallSyntax {
  return { kind: 'call', name, operands }
}

function callOf(translation: Translation, { token, name, operands }: TermOf<'call'>): Value {
  countOperators(translation, token)
  const values = argumentsOf(translation, operands)
  const count = CONDITION_FUNCTIONS.get(name)
  if (count === undefined) throw positioned(translation, token, `Unrecognized function: ${token.text}`)
  if (values.length !== count) throw new StatementFault(token, miscountText(name, values.length))
  if (count === 1) {
    const syntax = call(name, operandsOf(translation, values))
    return name === 'size' ? { operand: syntax } : { condition: syntax }
  }
  const withFirst = (first: OperandSyntax) => withOperand(translation, values[1]!, next => call(name, [first, next]))
  return { condition: withOperand(translation, values[0]!, withFirst) }
}
