/** Repairing a log from a replica's log tail (INV-R5, INV-R8). */

import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { FatalError } from '../../../server/base/fatal-error.ts'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { encodeEntry } from '../../../server/engine/partition/entry.ts'
import type { ReplicaDeps } from '../../../server/engine/replica/deps.ts'
import { Behind } from '../../../server/engine/replica/log/log-recovery.ts'
import { Replica } from '../../../server/engine/replica/replica.ts'
import { TailRetention } from '../../../server/engine/replica/storage/tail-retention.ts'
import { RocksEngine } from '../../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { chainHash } from '../../../server/ports/log/chain.ts'
import { LogLost, type LogStore, type PartitionLog } from '../../../server/ports/log/log.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { HeldDatabase } from '../../helpers/held-database.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { storeOn } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { item, PLAIN, partitionSchema, put, S } from '../partition/fixtures.ts'
import { alone, clock, endless, epoch, NotedIndexes } from './fakes.ts'

const ID = 'partition'
const COUNT = 20
const ITEM = { x: S('x'.repeat(1000)) }

const engine = new RocksEngine()
test.after.always(() => engine.close())

function open(path: string, logs: LogStore, tailBytes: number, more: Partial<ReplicaDeps> = {}): Promise<Replica> {
  const shared = { clock, tracer: untraced, logger: silent, engine }
  const ports = { node: 'n', logs, indexes: new NotedIndexes(), peers: alone, ...shared, ...more }
  return Replica.open(ID, path, ports, { tailBytes })
}

/** Creates and closes a partition with some items. */
async function given(t: ExecutionContext, tailBytes = 1e9) {
  const path = join(await tempFolder(t), 'p')
  const logs = new MemoryLogStore()
  const replica = await open(path, logs, tailBytes)
  const leader = await replica.lead(endless, () => {})
  await leader.adopt(partitionSchema(PLAIN))
  for (let s = 0; s < COUNT; s++) {
    await leader.write(put(item('a', s, ITEM)))
    // The tail is trimmed by whole rows, and each commit ends a row.
    await replica.checkpoints.flush()
  }
  await replica.close('given')
  const entries = await (await logs.open(ID, 0)).read(0, 1e9)
  /** A log with the first `count` entries, trimmed up to `trimmed`. */
  const begun = async (count: number, trimmed = 0) => {
    const logs = new MemoryLogStore()
    const log = await logs.open(ID, 0)
    for (const { position, bytes } of entries.slice(0, count)) await log.append(bytes, position - 1)
    log.trim(trimmed)
    return { logs, log }
  }
  return { path, entries, begun }
}

const disagrees = (message: RegExp) => ({ instanceOf: FatalError, message })

test('a replica restores the lost end of its log before it leads', async t => {
  for (const trimmed of [0, 10, 15]) {
    const { path, entries, begun } = await given(t)
    const { logs, log } = await begun(15, trimmed)
    const replica = await open(path, logs, 1e9)
    replica.follow('it does not lead', error => t.fail(error.message))
    t.is(log.end(), 15, 'a follower changes nothing')
    const leader = await replica.lead(endless, () => {})
    const mended = await log.read(0, 1e9)
    t.deepEqual(
      mended.slice(0, -1).map(({ position, bytes }) => [position, Buffer.from(bytes).toString('hex')]),
      entries.slice(trimmed).map(({ position, bytes }) => [position, Buffer.from(bytes).toString('hex')]),
    )
    t.is(leader.statistics().items, COUNT)
    await replica.close('done')
    const fresh = trimmed === 0 && (await open(join(await tempFolder(t), 'q'), logs, 0))
    if (fresh) t.is((await fresh.lead(endless, () => {})).statistics().items, COUNT)
    if (fresh) await fresh.close('done')
  }
})

test('a log with a different entry at a lost position is left alone', async t => {
  const { path, begun } = await given(t)
  const { logs, log } = await begun(15)
  await log.append(encodeEntry({ ...epoch, epoch: 7, previous: 'other' }), 15)
  await t.throwsAsync(open(path, logs, 1e9), disagrees(/the log ends at 16, and that entry is not the one/))
  t.is(log.end(), 16)
})

test('a changed last entry is noticed', async t => {
  const { path, entries, begun } = await given(t)
  const { logs, log } = await begun(entries.length - 1)
  await log.append(encodeEntry({ ...epoch, epoch: 1, previous: '' }), entries.length - 1)
  await t.throwsAsync(open(path, logs, 1e9), disagrees(/is not the one that was applied/))
})

test('a loss longer than the log tail is not repaired', async t => {
  const { path, begun } = await given(t, 3000)
  for (const trimmed of [0, 5]) {
    const { logs, log } = await begun(5, trimmed)
    const replica = await open(path, logs, 3000)
    const message = /has lost entry 6, and the store does not keep it any more/
    await t.throwsAsync(replica.prepare(), { instanceOf: LogLost, message })
    t.is(log.end(), 5)
    await replica.close('done')
  }
})

test('entries of another leader are not overwritten, and the replica stops', async t => {
  const { path, begun } = await given(t)
  const { logs, log } = await begun(15)
  const replica = await open(path, logs, 1e9)
  const failures: Error[] = []
  replica.follow('it does not lead', error => failures.push(error))
  // A leader that had applied less continues the log up to this replica's position.
  for (let end = 15; end < 30; end++) await log.append(encodeEntry({ ...epoch, epoch: end, previous: 'other' }), end)
  await until(() => failures.length === 1)
  t.regex(failures[0]!.message, /does not continue what is applied/)
  await t.throwsAsync(replica.prepare(), disagrees(/is not the one that was applied/))
  t.is(log.end(), 30)
  await replica.close('done')
})

test('a partly trimmed log that lost its end is repaired', async t => {
  const { path, entries, begun } = await given(t)
  const store = await Store.open(engine, path, ID, { tailBytes: 1e9 })
  store.tail!.trim(20)
  t.true(store.tail!.first! > 1)
  await store.close()
  const { logs, log } = await begun(18, 18)
  const replica = await open(path, logs, 1e9)
  await replica.prepare()
  t.is(log.end(), entries.length)
  t.is(replica.progress.applied, entries.length)
  await replica.close('done')
})

test('entries that were trimmed in the last half minute can still be restored', async t => {
  const isRepairedAfter = async (ms: number) => {
    const { path, entries, begun } = await given(t)
    const time = new ManualClock()
    const { logs } = await begun(entries.length, entries.length)
    const replica = await open(path, logs, 1e9, { clock: { ...clock, monotonic: () => time.monotonic() } })
    await replica.checkpoint()
    await replica.trim()
    await time.advance(ms)
    await replica.trim()
    await replica.close('its log loses entries')
    const reopened = await open(path, (await begun(2, 2)).logs, 1e9)
    const error = await reopened.prepare().catch(error => error)
    await reopened.close('done')
    return error === undefined
  }
  t.true(await isRepairedAfter(29_000))
  t.false(await isRepairedAfter(30_000))
})

test('the tail is kept while the log is shorter than it was, or does not answer', async t => {
  const time = new ManualClock()
  const retention = new TailRetention(time)
  const answers = [async () => 7, () => Promise.reject(new Error('no answer')), async () => 10]
  const log = { start: () => 11, storedEnd: () => answers.shift()!() }
  const released: number[] = []
  for (let round = 0; round < 4; round++) {
    retention.release(10, log)
    await time.advance(30_000)
    retention.release(10, log)
    await time.advance(1)
    released.push(retention.release(10, log))
  }
  t.deepEqual(released, [0, 0, 10, 10])
})

test('trimming during the check is not taken for a mismatch', async t => {
  const { path, entries, begun } = await given(t)
  const { log } = await begun(entries.length)
  const last = entries.at(-1)!
  const next = encodeEntry({ ...epoch, epoch: 2, previous: chainHash(last.bytes) })
  await log.append(next, last.position)
  log.trim(last.position)
  const replica = await open(path, stale(log), 1e9)
  t.is(replica.progress.applied, last.position + 1)
  await replica.close('done')
  await log.append(encodeEntry({ ...epoch, epoch: 3, previous: chainHash(next) }), last.position + 1)
  for (let position = last.position + 2; position < last.position + 4; position++)
    await log.append(Buffer.from('later'), position)
  log.trim(last.position + 3)
  await t.throwsAsync(open(path, stale(log), 1e9), { instanceOf: Behind })
})

test('a follower keeps its entries after a failed commit, goes on, and commits all of them later', async t => {
  const { entries, begun } = await given(t)
  const { logs, log } = await begun(10)
  const database = new HeldDatabase()
  const replica = await open(':memory:', logs, 1e9, { engine: database.engine })
  replica.follow('it does not lead', error => t.fail(error.message))
  database.beforeWrite = () => Promise.reject(new Error('the disk is full'))
  await t.throwsAsync(replica.checkpoint(), { message: /full/ })
  t.deepEqual(replica.progress, { applied: 10, durable: 0 })
  await log.append(entries[10]!.bytes, 10)
  await until(() => replica.progress.applied === 11)
  database.beforeWrite = () => {}
  await replica.checkpoints.flush()
  const restarted = storeOn(database, ID, { tailBytes: 1e9 })
  t.deepEqual([restarted.reader.state().position, restarted.tail!.read(0, 1e9).length], [11, 11])
  await replica.close('done')
})

/** Returns a view of the log that has not learned of the trimming. */
function stale(log: PartitionLog): LogStore {
  const view: PartitionLog = {
    depth: 1,
    isSilent: false,
    start: () => 1,
    end: () => log.end(),
    read: (after, maxBytes) => log.read(after, maxBytes),
    append: (bytes, expected) => log.append(bytes, expected),
    wait: (after, signal) => log.wait(after, signal),
    trim: () => {},
    refresh: async () => {},
    resume: () => false,
  }
  const never = async () => {}
  return { isRemote: false, open: async () => view, drop: never, partitions: () => [], size: () => 0, close: never }
}
