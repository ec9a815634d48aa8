/** Vector indexes travel between a Table resource and the table's record. */
import test from 'ava'
import type { VectorIndex } from '../../../operator/resources/table.ts'
import { mirrorPatch } from '../../../operator/specs/mirror.ts'
import { changeCalls, createCall } from '../../../operator/specs/requests.ts'
import { actualSettings, desiredSettings } from '../../../operator/specs/settings.ts'
import type { Call } from '../../../server/gateway/operation.ts'
import { defineTable } from '../../../server/services/dynamodb/tables/define.ts'
import { tableOf } from './tables.ts'

const INDEX: VectorIndex = {
  indexName: 'nearest',
  vectorAttribute: { attributeName: 'v' },
  dimensions: 3,
  distanceFunction: 'COSINE',
  searchSchema: [{ attributeName: 'pk', searchSchemaElementType: 'HASH' }],
  projection: { projectionType: 'KEYS_ONLY' },
}
const tableWith = (...vectorIndexes: VectorIndex[]) =>
  tableOf('items', {
    attributeDefinitions: [{ attributeName: 'pk', attributeType: 'S' }],
    keySchema: [{ attributeName: 'pk', keyType: 'HASH' }],
    vectorIndexes,
  })
const settingsOf = (...indexes: VectorIndex[]) => desiredSettings(tableWith(...indexes).spec).normal

test('a table that is created from a resource has its settings, and gives the same index back', t => {
  const call = { database: { now: () => 0, uuid: () => 'id' }, streams: { list: () => [] } } as unknown as Call
  const record = defineTable('items', createCall(tableWith(INDEX), settingsOf(INDEX)).input, call)
  t.deepEqual(actualSettings(record), settingsOf(INDEX))
  t.like(mirrorPatch(record, ['index:nearest'], tableWith().spec), {
    vectorIndexes: [INDEX],
    globalSecondaryIndexes: null,
  })
})

test('an index is created, deleted, and deleted first if its definition differs', t => {
  const updates = (wanted: VectorIndex[], present: VectorIndex[]) =>
    changeCalls(tableWith(...wanted), 'arn', 'index:nearest', settingsOf(...wanted), settingsOf(...present))[0]!.input
      .VectorIndexUpdates
  const deletion = [{ Delete: { IndexName: 'nearest' } }]
  t.like(updates([INDEX], []), [{ Create: { IndexName: 'nearest', VectorAttribute: { AttributeName: 'v' } } }])
  t.deepEqual(updates([], [INDEX]), deletion)
  t.deepEqual(updates([{ ...INDEX, dimensions: 4 }], [INDEX]), deletion)
})
