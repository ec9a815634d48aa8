/** A node copies the store that another one has built, before their partition exists. */
import { readdirSync } from 'node:fs'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import { CopyQueue } from '../../../server/cluster/storage-node/copies/copy-queue.ts'
import { type Pace, sendBuilt } from '../../../server/cluster/storage-node/copies/copy-transfer.ts'
import { BuiltCopies } from '../../../server/cluster/storage-node/detached/built-copies.ts'
import { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import { begin, complete, load, readBack } from '../../../server/engine/detached/builder.ts'
import { type NodeClient, noOtherNodes } from '../../../server/engine/replica/node-client.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { batchOf } from '../../unit/backup/fixtures.ts'
import { item, PLAIN } from '../../unit/partition/fixtures.ts'

const STORE = { partition: systemRandom.uuid(), attempt: 'attempt', tableId: 'table' }
const { partition, attempt } = STORE

async function nodeOf(t: ExecutionContext) {
  const [folder, engine] = [await tempFolder(t), rocksEngine(t)]
  const stores = new PartitionStores(folder, new LocalMetadata(':memory:', systemRandom), 'n', engine)
  return { stores, engine, built: stores.detached(partition, attempt, 'built'), files: () => readdirSync(folder) }
}

/** `pace` sees each file that the builder sends. */
async function given(t: ExecutionContext, pace: Pace = chunks => chunks) {
  const [builder, other] = [await nodeOf(t), await nodeOf(t)]
  const store = await Store.open(builder.engine, builder.built, partition)
  await begin(store, partition)
  await load(store, { bytes: batchOf([item('a', 1), item('b', 2)]) })
  await complete(store, (await readBack(store, { table: PLAIN })).totals)
  await store.close()

  const warnings: string[] = []
  const logger = { ...silent, warn: ({ err }: { err: Error }) => void warnings.push(err.message) } as typeof silent
  let requests = 0
  const copyStore: NodeClient['copyStore'] = (_, id, request) => {
    requests += 1
    return sendBuilt(id, request!.builtBy!, builder.stores, pace)
  }
  const [clock, { stores }] = [systemClock, other]
  const scheduler = new Scheduler({ clock, logger, requests: { exist: false } })
  const copies = new CopyQueue({ nodeClient: { ...noOtherNodes, copyStore }, clock, stores, scheduler })
  const start = () => new BuiltCopies({ stores, copies, logger })
  return { builder, other, warnings, start, requests: () => requests }
}

const untilEnded = (copies: BuiltCopies) => until(() => !copies.begin(STORE, 'builder').isRunning)

test('a copy equals the built store, and is not made again after a restart', async t => {
  const { builder, other, warnings, start, requests } = await given(t)
  await untilEnded(start())
  await untilEnded(start())
  t.deepEqual([other.files(), warnings, requests()], [builder.files(), [], 1])
  const state = await other.stores.inspect(other.built, partition)
  t.deepEqual(state, await builder.stores.inspect(builder.built, partition))
  t.is(state.items, 2)
})

test('a copy is dropped if the replica takes the store after its last file was sent, and is not repeated', async t => {
  let left = 0
  const { builder, other, warnings, start, requests } = await given(t, async function* (chunks) {
    yield* chunks
    if (--left === 0) await builder.stores.install(builder.built, builder.stores.path(partition))
  })
  left = (await builder.stores.fileSystem.filesIn(builder.built)).length
  const copies = start()
  await untilEnded(copies)
  await untilEnded(copies)
  t.deepEqual([other.files(), requests()], [[], 1])
  t.regex(warnings.join(), /is no longer here/)
})

test('a stalled copy ends with its job, and leaves nothing', async t => {
  const { other, warnings, start } = await given(t, async function* (chunks) {
    yield* chunks
    await new Promise(() => {})
  })
  const copies = start()
  await until(() => copies.begin(STORE, 'builder').received > 0 && other.files().length > 0)
  for (const { path } of copies.list()) await copies.end(path)
  t.deepEqual([other.files(), copies.list(), warnings], [[], [], []])
})
