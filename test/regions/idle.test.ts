/** Idle global tables share one long poll for each region. */
import test from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { HttpRegions } from '../../server/main/adapters/peers/http-regions.ts'
import { makeTable } from '../api/api.ts'
import { itemsOf, type Region, removeByForce, replicate, startRegions, statusOf } from './regions.ts'

type Call = { operation: string; input: { partitions?: { table: string }[] }; via: HttpRegions; region: string }

const calls: Call[] = []
const { call } = HttpRegions.prototype
test.after.always(() => void (HttpRegions.prototype.call = call))
HttpRegions.prototype.call = function (region, operation, input, timeoutMs) {
  calls.push({ operation, input, via: this, region })
  return call.call(this, region, operation, input, timeoutMs)
}

/** Resolves when ten calls in a row have only watched this many partitions. */
async function untilIdle(partitions: number): Promise<boolean> {
  calls.length = 0
  const isWatch = ({ operation, input }: Call) => operation === 'Watch' && input.partitions!.length === partitions
  return eventually(async () => calls.length >= 10 && calls.slice(-10).every(isWatch), true)
}

test.serial('idle tables are not pulled, and still replicate writes, removals and deletions', async t => {
  const { regions, isolate, close } = await startRegions(2, {
    timing: { idlePulls: 1 },
    node: () => ({ partitions: 4 }),
  })
  t.teardown(close)
  const [east, west] = regions as [Region, Region]
  const names = await Promise.all([1, 2, 3].map(() => makeTable(east.db, { key: 'pk:S' })))
  await Promise.all(names.map(name => replicate(regions, name)))
  const [written, removed, deleted] = names as [string, string, string]

  t.true(await untilIdle(12))
  await east.docs.put({ TableName: written, Item: { pk: 'a' } })
  t.deepEqual(await eventually(() => itemsOf(west, written), [{ pk: 'a' }]), [{ pk: 'a' }])

  t.true(await untilIdle(12))
  const reconnect = isolate(west)
  await west.docs.delete({ TableName: written, Key: { pk: 'a' } })
  t.is(await removeByForce(east, removed, west.name), 'done')
  reconnect()
  t.deepEqual(await eventually(() => itemsOf(east, written), []), [])
  t.is(await eventually(() => statusOf(west.db, removed), 'ACTIVE'), 'ACTIVE')

  t.true(await untilIdle(8))
  await east.db.updateTable({ TableName: deleted, ReplicaUpdates: [{ Delete: { RegionName: west.name } }] })
  t.is(await eventually(() => statusOf(west.db, deleted), 'missing'), 'missing')
})

test.serial('a watch reveals nothing about the partitions of other tables', async t => {
  const { regions, close } = await startRegions(2, { timing: { idlePulls: 1 } })
  t.teardown(close)
  const [shared, other] = await Promise.all([1, 2].map(() => makeTable(regions[0]!.db, { key: 'pk:S' })))
  await replicate(regions, shared!)
  t.true(await untilIdle(1))
  const { via, region, input } = calls.findLast(({ region }) => region === regions[0]!.name)!
  const [own] = input.partitions!
  const partitions = [own, { ...own, table: other }, { ...own, from: '0'.repeat(12) }]
  t.like(await via.call(region, 'Watch', { ...input, partitions }, 5000), { changed: [1, 2] })
  const many = Array.from({ length: 1001 }, () => own)
  await t.throwsAsync(via.call(region, 'Watch', { ...input, partitions: many }, 5000), { code: 'ValidationException' })
})
