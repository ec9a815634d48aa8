/** A region that starts empty or from an older copy of its data folder, while the other one takes writes. */
import { cp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { launchTavola } from '../../scripts/harness/process.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../server/cluster/controller/cluster-status.ts'
import { StampWriter } from '../../server/engine/store/stamps.ts'
import { HttpRegions } from '../../server/main/adapters/peers/http-regions.ts'
import type { Timing } from '../../server/services/global-tables/timing.ts'
import { drop, makeTable, refusal } from '../api/api.ts'
import { tempFolder } from '../helpers/temp.ts'
import { itemsOf, type Region, removeByForce, replicate, startRegions, statusOf } from './regions.ts'

const TableName = 'orders'
const OUTDATED = /^InternalServerError: This region runs from an older copy of the global table orders/

/** While this is set, no comparison between regions succeeds. */
let holdsComparisons = false
/** While this is set, only a starting server can learn anything from its peer. */
let holdsReplication = false
const { call } = HttpRegions.prototype
test.after.always(() => void (HttpRegions.prototype.call = call))
HttpRegions.prototype.call = async function (region, operation, input, timeoutMs) {
  if (holdsComparisons && operation === 'Compare') throw new Error('the comparison is held')
  if (holdsReplication && operation !== 'Received') throw new Error('replication is held')
  return call.call(this, region, operation, input, timeoutMs)
}

/** The files that have removed tombstones. */
const collected = new Set<StampWriter>()
const { collect } = StampWriter.prototype
test.after.always(() => void (StampWriter.prototype.collect = collect))
StampWriter.prototype.collect = function (obsolete) {
  collected.add(this)
  collect.call(this, obsolete)
}

async function problemsOf({ node }: Region): Promise<string> {
  const { problems } = (await (await fetch(`${node.endpoint}/admin/cluster`)).json()) as ClusterStatus
  const own = problems.filter(({ table }) => table === TableName)
  return own.map(({ reason, what, doing }) => `${reason}: ${what}; ${doing}`).join('\n')
}

async function matches(t: ExecutionContext, read: () => Promise<string>, pattern: RegExp): Promise<void> {
  let text = ''
  await eventually(async () => pattern.test((text = await read())), true)
  t.regex(text, pattern)
}

async function put(region: Region, ...keys: string[]): Promise<void> {
  for (const pk of keys) await region.docs.put({ TableName, Item: { pk } })
}

const read = (region: Region) => refusal(region.docs.get({ TableName, Key: { pk: 'any' } }))

async function start(t: ExecutionContext, timing: Partial<Timing> = {}) {
  holdsComparisons = false
  const folder = await tempFolder(t)
  const dataDir = join(folder, 'data')
  const { regions, isolate, restart, close } = await startRegions(2, {
    timing: { timeoutMs: 2000, idleExchangeMs: 300, ...timing },
    node: name => ({ partitions: 1, processes: 1, ...(name === 'eu-west-1' && { inMemory: false, dataDir }) }),
  })
  t.teardown(close)
  const [east, west] = regions as [Region, Region]
  await replicate(regions, await makeTable(east.db, { name: TableName, key: 'pk:S' }))
  const acknowledged: string[] = []
  let isLoading = true
  const load = (async () => {
    for (let i = 0; isLoading; await sleep(30)) {
      await put(east, `load${++i}`)
      acknowledged.push(`load${i}`)
    }
  })()
  t.teardown(() => {
    isLoading = false
    return load
  })
  return {
    east,
    west,
    isolate,
    copy: (name: string) => restart(west, () => cp(dataDir, join(folder, name), { recursive: true })),
    /** Keeps the folder of the west as `aside`, and starts from another one or from none. */
    swap: (aside: string, from?: string) =>
      restart(west, async () => {
        await rm(join(folder, aside), { recursive: true, force: true })
        await rename(dataDir, join(folder, aside))
        if (from) await cp(join(folder, from), dataDir, { recursive: true })
      }),
    /** Waits until the region has the load so far, and exactly these other items. */
    async has(region: Region, ...others: string[]) {
      const due = [...acknowledged]
      const state = async () => {
        const keys = (await itemsOf(region, TableName)).map(({ pk }) => pk as string)
        return [...keys.filter(key => !key.startsWith('load')), ...due.filter(key => !keys.includes(key))].join()
      }
      t.is(await eventually(() => state().catch(String), others.join()), others.join())
    },
  }
}

test.serial(
  'a recent copy serves nothing until it has its lost writes back, and neither does the original',
  async t => {
    const { east, west, isolate, copy, swap, has } = await start(t)
    await put(west, 'deleted')
    await copy('older')
    await put(west, 'old1', 'old2')
    await west.docs.delete({ TableName, Key: { pk: 'deleted' } })
    await has(east, 'old1', 'old2')
    t.is(await problemsOf(west), '')

    // The copy uses more numbers of its outbox than it has lost.
    const reconnect = isolate(west)
    await swap('original', 'older')
    await put(west, 'new1', 'new2', 'new3', 'new4')
    holdsComparisons = true
    reconnect()
    await matches(t, () => read(west), OUTDATED)
    t.regex(await refusal(put(west, 'refused')), OUTDATED)
    await matches(t, () => problemsOf(west), /RegionOutdated: .*fetching the missing writes from us-east-1/)
    holdsComparisons = false
    const all = ['new1', 'new2', 'new3', 'new4', 'old1', 'old2']
    for (const region of [east, west]) await has(region, ...all)
    await matches(t, () => problemsOf(west), /^RegionRepaired/)

    holdsReplication = true
    await swap('older', 'original')
    t.regex(await read(west), OUTDATED, 'the first request is refused')
    holdsReplication = false
    for (const region of [west, east]) await has(region, ...all)
  },
)

test.serial(
  'a copy from before the removal of a tombstone stops, until the original returns or it is replaced',
  async t => {
    const timing = { windowMs: 1500, collectMs: 200, idleCollectMs: 200, repairMs: 300 }
    const { east, west, isolate, copy, swap, has } = await start(t, timing)
    await put(east, 'deleted', 'kept')
    await has(west, 'deleted', 'kept')
    await copy('older')
    await east.docs.delete({ TableName, Key: { pk: 'deleted' } })
    t.is(await eventually(async () => collected.size, 2), 2)

    holdsReplication = true
    await swap('original', 'older')
    t.regex(await refusal(put(west, 'refused')), OUTDATED, 'the first request is refused')
    const reconnect = isolate(west)
    holdsReplication = false
    await swap('refused', 'older')
    await west.docs.update({ TableName, Key: { pk: 'deleted' } })
    reconnect()
    await matches(t, () => read(west), OUTDATED)
    t.regex(await refusal(put(west, 'refused')), OUTDATED)
    await matches(t, () => problemsOf(west), /RegionOutdated: .*`tavola remove-replica eu-west-1 orders` in us-east-1/)
    await matches(t, () => problemsOf(east), /eu-west-1 runs from an older copy.*put the latest data of eu-west-1 back/)
    await has(east, 'kept')

    await swap('older', 'original')
    await put(west, 'later')
    for (const region of [west, east]) await has(region, 'kept', 'later')
    for (const region of [west, east]) await matches(t, () => problemsOf(region), /^$/)

    await swap('original', 'older')
    t.regex(await read(west), OUTDATED)
    t.is(await removeByForce(east, TableName, west.name), 'done')
    await matches(t, () => read(west), /^done$/)
    await drop(west.db, TableName)
    await replicate([east, west], TableName)
    for (const region of [west, east]) await has(region, 'kept', 'later')
  },
)

test.serial('an empty region is named, exchanges nothing, and continues when its data returns', async t => {
  const { east, west, swap, has } = await start(t)
  await put(west, 'deleted', 'kept')
  await has(east, 'deleted', 'kept')
  await swap('original')
  t.regex(await refusal(put(west, 'refused')), /^ResourceNotFoundException/)
  await makeTable(west.db, { name: TableName, key: 'pk:S' })
  await put(west, 'regional')
  await east.docs.delete({ TableName, Key: { pk: 'deleted' } })
  await matches(t, () => problemsOf(east), /eu-west-1 has lost its table.*tavola remove-replica eu-west-1 orders/)
  t.deepEqual(await itemsOf(west, TableName), [{ pk: 'regional' }])

  await swap('empty', 'original')
  for (const region of [west, east]) await has(region, 'kept')
  await matches(t, () => problemsOf(east), /^$/)
})

test.serial('the source of an incomplete replica is removed only by name, and with a warning', async t => {
  const { regions, close } = await startRegions(2)
  t.teardown(close)
  const [east, west] = regions as [Region, Region]
  await makeTable(east.db, { name: TableName, key: 'pk:S' })
  await put(east, 'item')
  holdsComparisons = true
  await east.db.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: west.name } }] })
  await matches(t, () => statusOf(west.db, TableName), /^CREATING/)
  const remove = async (what: string) => {
    const run = launchTavola([east.name, what, '--yes'], { command: ['remove-replica', '--api', west.node.endpoint] })
    return `${(await run.exit).code} ${run.stdout()}${run.stderr()}`
  }
  t.regex(await remove('--all'), /^1 .*incomplete or older copy of orders.*name them instead/s)
  t.regex(await statusOf(west.db, TableName), /^CREATING/)
  t.regex(await remove(TableName), /^0 .*items of any age may be missing/s)
  await matches(t, () => problemsOf(west), /ReplicaIncomplete/)
})
