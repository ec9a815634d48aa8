/** SearchVectors: the items of a vector index that are nearest to a vector. */

import { billedVectorBytes } from '../../../data/capacity/units.ts'
import { encodeFloats, hashesOf } from '../../../data/codec/vector-row.ts'
import { bindExpressions } from '../../../data/expression/bind.ts'
import { checkSearchSchema } from '../../../data/expression/search-condition.ts'
import { checkPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { checkExpressionUse, EXPRESSION_USE } from '../../../data/expression/use.ts'
import { reworded } from '../../../data/model/error-texts.ts'
import { service, validation } from '../../../data/model/errors.ts'
import type { GlobalIndexRecord, TableRecord } from '../../../data/model/table.ts'
import { searchFloatsOf } from '../../../data/model/vector.ts'
import { MAX_RESULT_BYTES, resultsTooLarge } from '../../../engine/partition/vector-search.ts'
import { scoreOf } from '../../../engine/vectors/distance.ts'
import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import {
  expressionNames,
  expressionValues,
  indexName,
  returnConsumedCapacity,
  tableName,
} from '../../../gateway/shape/common.ts'
import { decode } from '../../../gateway/shape/decode.ts'
import { type JsonObject, serialization } from '../../../gateway/shape/scalar.ts'
import { attributeValue, boolean, integer, list, required, string, structure } from '../../../gateway/shape/shape.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import { findForData } from '../tables/find.ts'
import { decimal } from './consumed.ts'
import { noSuchIndex } from './source.ts'
import { spliceList, spliceObject } from './splice.ts'
import { singleWork } from './work.ts'

const MAX_TOP_K = 100
const OUT_OF_TIME =
  'The search reached its time limit before it had found the nearest items. Try again, narrow it with a condition, or set AllowPartialResults.'

export const searchShape = structure({
  TableName: required(tableName),
  IndexName: required(indexName),
  ReturnConsumedCapacity: returnConsumedCapacity,
  ExpressionAttributeNames: expressionNames,
  ExpressionAttributeValues: expressionValues,
  ProjectionExpression: string(),
  SearchVector: required(list(attributeValue, { min: 1, max: 4096 })),
  SearchConditionExpression: string(),
  TopK: required(integer()),
  /** DynamoDB lacks this member. */
  AllowPartialResults: boolean(),
})

/** The required members, with their types as DynamoDB names them. */
const REQUIRED = { TableName: 'a string', IndexName: 'a string', SearchVector: 'a sequence', TopK: 'i32' }

export const searchVectors = operation({
  name: 'SearchVectors',
  kind: 'item-read',
  input: readInput,
  work: singleWork('query'),
  // As in DynamoDB, the keys of fine-grained access control are absent.
  permissions: on(namedTable, 'shared'),
  async handle(input, call) {
    const { TopK: topK, SearchVector } = input
    if (topK < 1 || topK > MAX_TOP_K) {
      throw validation(
        `Provided TopK value '${topK}' is out of valid range. The value must be between 1 and ${MAX_TOP_K} inclusive`,
      )
    }
    const { search: condition, projection } = reworded('SearchVectors', () => {
      checkExpressionUse(input, EXPRESSION_USE.SearchVectors)
      return bindExpressions(input)
    })
    const table = findForData(call, input.TableName)
    const record = findIndex(table, input.IndexName)
    const schema = tableSchema(table)
    const index = schema.indexes.find(({ id }) => id === record.id)!
    const { dimensions, distance } = index.vector!
    const floats = searchFloatsOf(SearchVector)
    if (floats.length !== dimensions) {
      throw validation(
        `Input search vector dimension ${floats.length} does not match vector index dimension ${dimensions}`,
      )
    }
    const hashValue = checkSearchSchema(index, condition)
    if (projection) checkPaths(schema, projection)
    const hashes = hashValue ? hashesOf(index.key, hashValue) : { from: 0, to: 2 ** 32 }
    const request = { vector: encodeFloats(floats), topK, condition, projection }
    const results = await call.database.items.search(table, record, hashes, request)
    if (results[0]?.isCutShort && !input.AllowPartialResults) throw service('ServiceUnavailable', OUT_OF_TIME, 503)
    const size = results.reduce((sum, { image }) => sum + image.size, 0)
    if (size > MAX_RESULT_BYTES) throw resultsTooLarge()
    const bytes = billedVectorBytes(floats.byteLength * (1 + results.length) + size)
    call.meter.searched(table, record.name, bytes)
    call.meter.returned(table, results.length)
    const isReported = (input.ReturnConsumedCapacity ?? 'NONE') !== 'NONE'
    return spliceObject({
      SearchResults: spliceList(
        results.map(({ cost, image }) => `{"Item":${image.json},"Score":${scoreText(scoreOf(distance, cost))}}`),
      ),
      CutShort: results[0]?.isCutShort && 'true',
      ConsumedCapacity: isReported
        ? `{"VectorSearchRequestBytes":${decimal(bytes)},"VectorSearchUnits":${decimal(bytes)}}`
        : undefined,
    })
  },
})

/** A whole score ends in `.0`, so that clients read it as a float. */
function scoreText(score: number): string {
  return JSON.stringify(score).replace(/^-?\d+$/, '$&.0')
}

/** DynamoDB reads this request with another parser than all others. Its columns are counted here in compact JSON. */
function readInput(json: JsonObject) {
  for (const [name, type] of Object.entries(REQUIRED)) {
    if (json[name] === undefined)
      throw validation(`missing field \`${name}\` at line 1 column ${Buffer.byteLength(compact(json))}`)
    if (json[name] !== null) continue
    const member = `"${name}":null`
    const column = compact(json).indexOf(member) + member.length
    throw serialization(`invalid type: null, expected ${type} at line 1 column ${column}`)
  }
  const { ReturnConsumedCapacity: report } = json
  const reports: readonly string[] = returnConsumedCapacity.values
  if (typeof report !== 'string' || reports.includes(report)) return decode(searchShape, json)
  throw validation(
    `Value '${report}' at 'returnConsumedCapacity' failed to satisfy constraint: Member must satisfy enum value set: [${reports.join(', ')}]`,
  )
}

/** Returns an empty text for a request that nests too deeply to be printed. */
function compact(json: JsonObject): string {
  try {
    return JSON.stringify(json)
  } catch {
    return ''
  }
}

/** Errors: ValidationException unless the table has this vector index, and it is ready. */
function findIndex(table: TableRecord, name: string): GlobalIndexRecord {
  const index = table.globalIndexes.find(index => index.name === name && index.vector)
  if (index?.status === 'ACTIVE') return index
  const error = index?.backfilling ? validation(`Cannot search backfilling vector index: ${name}`) : noSuchIndex(name)
  throw maybeStale(table.name, error)
}
