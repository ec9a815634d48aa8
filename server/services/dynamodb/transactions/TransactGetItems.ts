/** TransactGetItems: up to 100 items of any tables, as they were at one point in time. */

import { itemReadUnits } from '../../../data/capacity/units.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { compileProjection } from '../../../data/expression/projection.ts'
import { checkPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { reworded } from '../../../data/model/error-texts.ts'
import { validateKeyItem } from '../../../data/model/key.ts'
import { validateItem } from '../../../data/model/value.ts'
import type { Image } from '../../../engine/partition/command.ts'
import { operation } from '../../../gateway/operation.ts'
import { batchTableName, expressionNames, key, returnConsumedCapacity } from '../../../gateway/shape/common.ts'
import { type Infer, list, required, string, structure } from '../../../gateway/shape/shape.ts'
import { transaction } from '../items/permissions.ts'
import { bindProjection, projected } from '../items/projection.ts'
import { spliceList, spliceObject } from '../items/splice.ts'
import { transactionWork } from '../items/work.ts'
import { findForData } from '../tables/find.ts'
import { checkAction, checkDistinct, MAX_ACTIONS, tableNamePath } from './check.ts'
import { readAll } from './perform.ts'
import { transactCapacity } from './report.ts'

const get = structure(
  {
    TableName: required(batchTableName),
    Key: required(key),
    ProjectionExpression: string(),
    ExpressionAttributeNames: expressionNames,
  },
  { name: 'Get' },
)

const shape = structure({
  ReturnConsumedCapacity: returnConsumedCapacity,
  TransactItems: required(
    list(structure({ Get: required(get) }, { name: 'TransactGetItem' }), { min: 1, max: MAX_ACTIONS, maxFirst: true }),
  ),
})

export const transactGetItems = operation({
  name: 'TransactGetItems',
  kind: 'batch-read',
  input: shape,
  work: transactionWork('read'),
  permissions: transaction('TransactGetItems', 'read'),
  async handle({ TransactItems, ReturnConsumedCapacity }, call) {
    const gets = TransactItems.map(({ Get }) => Get)
    const projections = reworded('TransactGetItems', () => gets.map(bindGet))
    const tables = gets.map(({ TableName }, i) => findForData(call, TableName, tableNamePath(i, 'Get')))
    const reads = gets.map(({ Key }, i) => {
      const table = tables[i]!
      const schema = tableSchema(table)
      return checkAction(i, gets.length, () => {
        validateKeyItem(schema.key, Key)
        if (projections[i] !== undefined) checkPaths(schema, projections[i])
        return { table, key: rowKey(schema.key, Key) }
      })
    })
    checkDistinct(reads)
    const images = await readAll(call, reads)
    const actionUnits = images.map((image, i) => {
      const units = { table: itemReadUnits(tables[i]!, image, true), indexes: {} }
      return { given: gets[i]!.TableName, table: tables[i]!, units }
    })
    return spliceObject({
      Responses: spliceList(images.map((image, i) => responseText(image, projections[i]))),
      ConsumedCapacity: transactCapacity(call, ReturnConsumedCapacity, actionUnits, 'Read'),
    })
  },
})

/** Runs the checks that need no table. Names without an expression are ignored. */
function bindGet(input: Infer<typeof get>): ReturnType<typeof bindProjection> {
  validateItem(input.Key)
  return input.ProjectionExpression === undefined ? undefined : bindProjection(input)
}

/** Omits `Item` if the item is missing or its projection is empty. */
function responseText(image: Image | undefined, projection: ReturnType<typeof bindProjection>): string {
  if (image === undefined) return '{}'
  const item = projected(image, projection && compileProjection(projection)).toString()
  return item === '{}' ? '{}' : `{"Item":${item}}`
}
