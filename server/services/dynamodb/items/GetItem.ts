/** GetItem: one item by its key. */

import { itemReadUnits } from '../../../data/capacity/units.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { compileProjection } from '../../../data/expression/projection.ts'
import { checkPaths, tableSchema } from '../../../data/expression/table-schema.ts'
import { EXPRESSION_USE } from '../../../data/expression/use.ts'
import { reworded } from '../../../data/model/error-texts.ts'
import { validateKeyItem } from '../../../data/model/key.ts'
import { validateItem } from '../../../data/model/value.ts'
import { operation } from '../../../gateway/operation.ts'
import {
  attributesToGet,
  expressionNames,
  itemTableName,
  key,
  returnConsumedCapacity,
} from '../../../gateway/shape/common.ts'
import { boolean, required, string, structure } from '../../../gateway/shape/shape.ts'
import { findForData } from '../tables/find.ts'
import { consumedCapacity } from './consumed.ts'
import { singleRequest } from './permissions.ts'
import { bindProjection, checkProjectionUse, projected } from './projection.ts'
import { spliceObject } from './splice.ts'
import { singleWork } from './work.ts'

export const getItem = operation({
  name: 'GetItem',
  kind: 'item-read',
  input: structure({
    ReturnConsumedCapacity: returnConsumedCapacity,
    AttributesToGet: { ...attributesToGet, terse: true },
    TableName: required(itemTableName),
    Key: required(key),
    ConsistentRead: boolean(),
    ProjectionExpression: string(),
    ExpressionAttributeNames: expressionNames,
  }),
  work: singleWork('read'),
  permissions: singleRequest('GetItem', 'read'),
  async handle(input, call) {
    const projection = reworded('GetItem', () => {
      checkProjectionUse(input, EXPRESSION_USE.GetItem)
      validateItem(input.Key)
      return bindProjection(input)
    })
    const table = findForData(call, input.TableName)
    const schema = tableSchema(table)
    validateKeyItem(schema.key, input.Key)
    if (projection !== undefined) checkPaths(schema, projection)
    const consistent = input.ConsistentRead === true
    const image = await call.database.items.get(table, rowKey(schema.key, input.Key), consistent)
    const units = { table: itemReadUnits(table, image, consistent), indexes: {} }
    call.meter.consumedRead(table, units)
    return spliceObject({
      Item: image && projected(image, projection && compileProjection(projection)),
      ConsumedCapacity: consumedCapacity(input.ReturnConsumedCapacity, input.TableName, table, units),
    })
  },
})
