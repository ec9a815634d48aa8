/** Turns the text of an input record into a put. A malformed record ends its object; an invalid one fails alone. */
import { rowKey } from '../../../../data/codec/key.ts'
import { bindExpressions } from '../../../../data/expression/bind.ts'
import type { Condition } from '../../../../data/expression/bound.ts'
import { checkKeyAccess, conditionPaths } from '../../../../data/expression/paths.ts'
import { DynamoError, validation } from '../../../../data/model/errors.ts'
import type { Item } from '../../../../data/model/item.ts'
import { parseJson } from '../../../../data/model/json.ts'
import { validateItemKey } from '../../../../data/model/key.ts'
import { keyAttributes, type TableSchema } from '../../../../data/model/schema.ts'
import { validateItemToWrite } from '../../../../data/model/value.ts'
import type { PutCommand } from '../../../../engine/partition/bulk-put.ts'
import { RowRefused } from '../../formats/csv.ts'
import { loadIonStructs } from '../../formats/ion-reader.ts'
import { FileRefused } from '../../formats/lines.ts'
import { type RecordText, UNEXPECTED_TOKEN } from './json-splitter.ts'
import type { PutParameters } from './records.ts'

export type ParsedRecord = { command: PutCommand } | { command?: undefined; item: unknown; error: string }

/** Errors: FileRefused. */
export type RecordParser = (record: RecordText) => ParsedRecord

/** Checks that parsed JSON is a map of attribute values, as on the wire. Errors: DynamoError. */
export type CheckJson = (item: unknown) => void

const FIELDS = ['Item', 'ConditionExpression', 'ExpressionAttributeNames', 'ExpressionAttributeValues'] as const
const TYPES = ['S', 'N', 'B', 'BOOL', 'NULL', 'L', 'M', 'SS', 'NS', 'BS']
const MAX_DEPTH = 63
const NUMERAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/

type Fields = Partial<Record<(typeof FIELDS)[number], unknown>>

export async function recordParser(
  { input, output }: PutParameters,
  schema: TableSchema,
  checkJson: CheckJson,
): Promise<RecordParser> {
  const read = input.InputFormat === 'ION' ? ionFields(await loadIonStructs()) : jsonFields
  const returnOnFailure = output.OutputType.includes('CONDITION_CHECK_FAILURE')
  return record => {
    const fields = read(record.text)
    checkFields(fields, record.members)
    try {
      const item = fields.Item as Item
      checkJson(item)
      const size = validateItemToWrite(item)
      validateItemKey(schema.key, item)
      const command: PutCommand = { kind: 'put', key: rowKey(schema.key, item), item, size }
      if (fields.ConditionExpression === undefined) return { command }
      return { command: { ...command, condition: conditionOf(fields, schema, checkJson), returnOnFailure } }
    } catch (error) {
      if (!(error instanceof DynamoError)) throw error
      // Validation changes the item, and the output shows it as it was given.
      const item = read(record.text).Item
      checkSyntax({ M: item }, 0)
      return { item, error: error.message }
    }
  }
}

function jsonFields(text: string): Fields {
  try {
    return parseJson<Fields>(text)
  } catch {
    throw new FileRefused(UNEXPECTED_TOKEN)
  }
}

/** Gives the fields of an Ion record the form that they have in JSON. */
function ionFields(parse: (text: string) => Item): (text: string) => Fields {
  return text => {
    try {
      const { Item, ConditionExpression: condition, ...rest } = parse(text)
      const { ExpressionAttributeNames: names, ExpressionAttributeValues: values, ...unknown } = rest
      return {
        ...unknown,
        Item: Item && (Item.M ?? null),
        ConditionExpression: condition && (condition.S ?? null),
        ExpressionAttributeNames:
          names && (names.M ? Object.fromEntries(Object.entries(names.M).map(([key, { S }]) => [key, S])) : null),
        ExpressionAttributeValues: values && (values.M ?? null),
      }
    } catch (error) {
      throw error instanceof RowRefused ? new FileRefused(error.message) : error
    }
  }
}

function checkFields(fields: Fields, members: number | undefined): void {
  const names = Object.keys(fields)
  if (!names.every(name => (FIELDS as readonly string[]).includes(name)))
    throw new FileRefused(`Unexpected top-level field. Expected one of [${FIELDS.join(', ')}].`)
  if (fields.Item === undefined) throw new FileRefused("Expected 'Item' top level container.")
  if (!isMap(fields.Item)) throw new FileRefused('Expected character {.')
  if (members !== undefined && members !== names.length) throw new FileRefused('Expected character }.')
}

/** Errors: DynamoError. */
function conditionOf(fields: Fields, { key, indexes }: TableSchema, checkJson: CheckJson): Condition {
  const { ConditionExpression, ExpressionAttributeNames: names, ExpressionAttributeValues: values } = fields
  if (typeof ConditionExpression !== 'string') throw validation('ConditionExpression must be a string')
  if (names !== undefined && !(isMap(names) && Object.values(names).every(name => typeof name === 'string')))
    throw validation('ExpressionAttributeNames must be a map of strings')
  if (values !== undefined && !isMap(values)) throw validation('ExpressionAttributeValues must be a map')
  if (values) checkJson(values)
  const condition = bindExpressions({
    ConditionExpression,
    ExpressionAttributeNames: names as Record<string, string> | undefined,
    ExpressionAttributeValues: values as Item | undefined,
  }).condition!
  const paths = conditionPaths(condition)
  const namesOf = (...keys: TableSchema['key'][]) => keys.flatMap(keyAttributes).map(({ name }) => name)
  checkKeyAccess(paths, namesOf(key), 'Key:')
  checkKeyAccess(paths, namesOf(...indexes.map(index => index.key)), 'IndexKey:')
  return condition
}

/** Throws FileRefused if an unchecked attribute value is not DynamoDB JSON at all. */
function checkSyntax(value: unknown, depth: number): void {
  if (depth > MAX_DEPTH) throw new FileRefused('The values are nested too deep.')
  if (!isMap(value)) throw new FileRefused('Expected character {.')
  for (const [type, member] of Object.entries(value)) {
    if (!TYPES.includes(type)) throw new FileRefused(`Expected DynamoDB type to be one of [${TYPES.join(', ')}].`)
    const isList = type === 'L' || type.length === 2
    if (isList !== Array.isArray(member) || (type === 'M') !== isMap(member)) throw new FileRefused(UNEXPECTED_TOKEN)
    const elements = isList || type === 'M' ? Object.values(member as object) : [member]
    for (const element of elements) {
      if (type === 'L' || type === 'M') checkSyntax(element, depth + 1)
      else checkScalar(isList ? type[0]! : type, element)
    }
  }
}

function checkScalar(type: string, value: unknown): void {
  const isBoolean = type === 'BOOL' || type === 'NULL'
  if (typeof value !== (isBoolean ? 'boolean' : 'string')) throw new FileRefused(UNEXPECTED_TOKEN)
  if (type === 'N' && !NUMERAL.test(value as string)) throw new FileRefused('Expected a valid numeric.')
  if (type === 'B' && !BASE64.test(value as string))
    throw new FileRefused('Expected a binary value in base64-encoded format.')
}

function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
