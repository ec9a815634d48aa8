/** SearchVectors: no table has a vector index to search. */

import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import {
  expressionNames,
  expressionValues,
  indexName,
  returnConsumedCapacity,
  tableName,
} from '../../../gateway/shape/common.ts'
import { attributeValue, integer, list, required, string, structure } from '../../../gateway/shape/shape.ts'
import { findForData } from '../tables/find.ts'
import { noSuchIndex } from './source.ts'

export const searchVectors = operation({
  name: 'SearchVectors',
  kind: 'table',
  input: structure({
    TableName: required(tableName),
    IndexName: required(indexName),
    ReturnConsumedCapacity: returnConsumedCapacity,
    ExpressionAttributeNames: expressionNames,
    ExpressionAttributeValues: expressionValues,
    ProjectionExpression: string(),
    SearchVector: required(list(attributeValue, { min: 1, max: 4096 })),
    SearchConditionExpression: string(),
    TopK: required(integer({ min: 1 })),
  }),
  permissions: on(namedTable),
  handle({ TableName, IndexName }, call) {
    findForData(call, TableName)
    throw noSuchIndex(IndexName)
  },
})
