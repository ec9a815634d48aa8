/** BatchGetItem: up to 100 items, of several tables, by their keys. */

import { itemReadUnits, noUnits } from '../../../data/capacity/units.ts'
import { rowKey } from '../../../data/codec/key.ts'
import type { ProjectionPaths } from '../../../data/expression/bound.ts'
import { compileProjection } from '../../../data/expression/projection.ts'
import { checkPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { EXPRESSION_USE } from '../../../data/expression/use.ts'
import { reworded, violationsText } from '../../../data/model/error-texts.ts'
import { validation } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import { validateKeyItem } from '../../../data/model/key.ts'
import { validateItem } from '../../../data/model/value.ts'
import type { Image } from '../../../engine/partition/command.ts'
import { contentOf } from '../../../engine/store/utf8-image.ts'
import { type Call, operation } from '../../../gateway/operation.ts'
import {
  attributesToGet,
  batchTableName,
  expressionNames,
  key,
  returnConsumedCapacity,
} from '../../../gateway/shape/common.ts'
import { emptyViolation } from '../../../gateway/shape/constraints.ts'
import { boolean, type Infer, list, map, required, string, structure } from '../../../gateway/shape/shape.ts'
import { findForData } from '../tables/find.ts'
import {
  attempt,
  batchCapacity,
  DUPLICATE_KEYS,
  meterRetries,
  type Outcome,
  requireProgress,
  type TableUnits,
} from './batch.ts'
import { batchGet } from './permissions.ts'
import { bindProjection, checkProjectionUse, projected } from './projection.ts'
import { type Piece, piecesOfLists, spliceMap, spliceObject } from './splice.ts'
import { batchWork } from './work.ts'

const MAX_KEYS = 100
/** The maximum total size of the items in a response. */
const MAX_SIZE = 16 * 1024 * 1024
/** The maximum length of their JSON, which is up to nine times their size and determines the memory. */
const MAX_JSON = 4 * MAX_SIZE
const NOTHING_REQUESTED = 'The requestItems parameter is required for BatchGetItem'

const keysAndAttributes = structure(
  {
    Keys: required(list(key, { min: 1 })),
    AttributesToGet: attributesToGet,
    ConsistentRead: boolean(),
    ProjectionExpression: string(),
    ExpressionAttributeNames: expressionNames,
  },
  { name: 'KeysAndAttributes' },
)
type KeysAndAttributes = Infer<typeof keysAndAttributes>

const shape = structure({
  ReturnConsumedCapacity: returnConsumedCapacity,
  RequestItems: required(map(keysAndAttributes, { keys: batchTableName, printsJson: true }), NOTHING_REQUESTED),
})

type RequestItems = { [given: string]: KeysAndAttributes }

/** One table's part of the batch. */
type Part = TableUnits & {
  request: KeysAndAttributes
  project: ((item: Item) => Item) | undefined
  keys: Buffer[]
}

/** The response under construction, with item texts and unprocessed requests by the name or ARN that was sent. */
type Answer = {
  bytes: number
  json: number
  full: boolean
  items: Map<string, Piece[]>
  unprocessed: Map<string, string>
}

export const batchGetItem = operation({
  name: 'BatchGetItem',
  kind: 'batch-read',
  input: shape,
  work: batchWork('read'),
  permissions: batchGet,
  async handle({ RequestItems, ReturnConsumedCapacity }, call) {
    const projections = validate(RequestItems)
    const parts = Object.entries(RequestItems).map(([given, request], i) =>
      partOf(call, given, request, projections[i]),
    )
    const outcomes = await Promise.all(parts.map(part => readPart(call, part)))
    requireProgress(outcomes.flat())
    const answer: Answer = { bytes: 0, json: 0, full: false, items: new Map(), unprocessed: new Map() }
    for (const [i, part] of parts.entries()) {
      addPart(answer, part, outcomes[i]!)
      call.meter.consumedRead(part.table, part.units)
    }
    return spliceObject({
      Responses: piecesOfLists(answer.items),
      UnprocessedKeys: spliceMap(answer.unprocessed),
      ConsumedCapacity: batchCapacity(ReturnConsumedCapacity, parts),
    })
  },
})

/** Runs the checks that need no table and returns the projection for each table. */
function validate(requestItems: RequestItems): (ProjectionPaths | undefined)[] {
  const entries = Object.entries(requestItems)
  if (entries.length === 0) throw validation(violationsText([emptyViolation('RequestItems')]))
  for (const [given, { Keys }] of entries) if (Keys.length > MAX_KEYS) throw tooManyKeys(given)
  if (entries.reduce((count, [, { Keys }]) => count + Keys.length, 0) > MAX_KEYS) {
    throw validation('Too many items requested for the BatchGetItem call')
  }
  const requests = Object.values(requestItems)
  return reworded('BatchGetItem', () => {
    checkOneProjectionForm(requests)
    return requests.map(validatePart)
  })
}

/** A batch cannot use both AttributesToGet and ProjectionExpression, even for different tables. */
function checkOneProjectionForm(requests: KeysAndAttributes[]): void {
  const { AttributesToGet, ProjectionExpression }: KeysAndAttributes = Object.assign({}, ...requests)
  checkProjectionUse({ AttributesToGet, ProjectionExpression }, EXPRESSION_USE.KeysAndAttributes)
}

function tooManyKeys(given: string): Error {
  return validation(
    violationsText([
      `Value at 'RequestItems.${given}.member.Keys' failed to satisfy constraint: ` +
        `Member must have length less than or equal to ${MAX_KEYS}`,
    ]),
  )
}

function validatePart(request: KeysAndAttributes): ProjectionPaths | undefined {
  checkProjectionUse(request, EXPRESSION_USE.KeysAndAttributes)
  // Keys are compared before normalization, because DynamoDB does not treat 1000 and 1e3 as duplicates here.
  const distinct = new Set(request.Keys.map(textOfKey))
  for (const key of request.Keys) validateItem(key)
  const projection = bindProjection(request)
  if (distinct.size < request.Keys.length) throw validation(DUPLICATE_KEYS)
  return projection
}

function textOfKey(key: Item): string {
  return JSON.stringify(Object.entries(key).sort(([a], [b]) => (a < b ? -1 : 1)))
}

function partOf(call: Call, given: string, request: KeysAndAttributes, projection: ProjectionPaths | undefined): Part {
  const table = findForData(call, given)
  const schema = tableSchema(table)
  for (const key of request.Keys) validateKeyItem(schema.key, key)
  if (projection !== undefined) checkPaths(schema, projection)
  const keys = request.Keys.map(key => rowKey(schema.key, key))
  return { given, table, units: noUnits(), request, project: projection && compileProjection(projection), keys }
}

async function readPart(call: Call, { table, request, keys }: Part): Promise<Outcome<Image | undefined>[]> {
  const consistent = request.ConsistentRead === true
  const { items } = call.database
  const outcomes = await Promise.all(items.together(() => keys.map(key => attempt(items.get(table, key, consistent)))))
  meterRetries(call, table, 'read', outcomes)
  return outcomes
}

/** Adds items until the response is full. Unprocessed keys consume no capacity. */
function addPart(answer: Answer, part: Part, outcomes: Outcome<Image | undefined>[]): void {
  const { given, request, units } = part
  const texts: Piece[] = []
  answer.items.set(given, texts)
  const unprocessed: Item[] = []
  for (const [i, outcome] of outcomes.entries()) {
    const image = 'done' in outcome ? outcome.done : undefined
    if (image !== undefined) {
      answer.bytes += image.size
      answer.json += contentOf(image).length
      answer.full ||= answer.bytes > MAX_SIZE || answer.json > MAX_JSON
    }
    if (answer.full || 'retry' in outcome) {
      unprocessed.push(request.Keys[i]!)
      continue
    }
    units.table += itemReadUnits(part.table, image, request.ConsistentRead === true)
    if (image !== undefined) texts.push(projected(image, part.project))
  }
  if (unprocessed.length > 0) answer.unprocessed.set(given, JSON.stringify({ ...request, Keys: unprocessed }))
}
