/** The answer to a search that its partition has cut short. unit/vectors/search.test.ts tests when that happens. */
import test from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { ItemRouter } from '../../server/cluster/router/item-router.ts'
import { cutShort } from '../../server/engine/partition/vector-search.ts'
import { clientOf } from '../helpers/clients.ts'
import { startApi } from './api.ts'
import { call } from './http.ts'
import { IndexName, nearest, numbers, vectorIndex, vectorTable } from './vectors.ts'

// The router is changed only in this process.
const { db, docs, node } = await startApi({ inMemory: true, processes: 1 })
const X = [1, 0, 0]

test('a search that runs out of time fails, unless it asks for partial results', async t => {
  const TableName = await vectorTable(db, [vectorIndex()])
  await docs.put({ TableName, Item: { pk: 'a', v: X } })
  await eventually(() => nearest(db, TableName, X), ['a'])
  const { search: complete } = ItemRouter.prototype
  t.teardown(() => void (ItemRouter.prototype.search = complete))
  ItemRouter.prototype.search = async function (...parameters) {
    return cutShort(await complete.apply(this, parameters))
  }
  const request = { TableName, IndexName, SearchVector: numbers(X), TopK: 1 }
  const retrying = clientOf(node.endpoint, { maxAttempts: 2 })
  t.teardown(() => retrying.destroy())
  t.like(await t.throwsAsync(retrying.searchVectors(request)), {
    name: 'ServiceUnavailable',
    $metadata: { attempts: 2 },
  })
  const partial = await call(node.endpoint, 'SearchVectors', { ...request, AllowPartialResults: true })
  t.like(JSON.parse(partial.text), { SearchResults: [{ Item: { pk: { S: 'a' } } }], CutShort: true })
})
