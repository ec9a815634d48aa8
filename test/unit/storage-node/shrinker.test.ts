/** When a node cleans up and compacts a partition. */
import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import { type DiskLevel, shrinkerJobs } from '../../../server/cluster/storage-node/space/shrinker.ts'
import type { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import type { Replica } from '../../../server/engine/replica/replica.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const MIB = 1024 * 1024

/** The sizes are in MiB. `tail` is the garbage of the log tail, and `room` what a compaction may write. */
type Setup = { level?: DiskLevel; bytes: number; deleted?: number; tail?: number; room?: number; clearedPages?: number }

function start(
  t: ExecutionContext,
  { level = 'roomy', bytes, deleted = 0, tail = 0, room = 1e6, clearedPages = 0 }: Setup,
) {
  const clock = new ManualClock()
  const calls: string[] = []
  const space = {
    bytes: bytes * MIB,
    deletedBytes: deleted * MIB,
    reusableBytes: (deleted + tail) * MIB,
    hasDeadRows: clearedPages > 0,
    isCleanupDue: clearedPages > 0,
    async cleanUp() {
      space.hasDeadRows = space.isCleanupDue = calls.push('sweep') < clearedPages
      space.deletedBytes += 5 * MIB
    },
    async compact(isThorough: boolean) {
      calls.push(isThorough ? 'thorough' : 'light')
      space.deletedBytes = space.reusableBytes = 0
    },
    hasSlowSpan: false,
    async compactSlowSpan() {
      space.hasSlowSpan = false
      return calls.push('span') > 0
    },
  }
  const replica = { partition: 'p', space, closed: false }
  const stores = { hasRoomFor: async (needed: number) => needed <= room * MIB, measure: async () => {} }
  const logger = { ...silent, warn: () => void calls.push('warning') }
  const scheduler = new Scheduler({ clock, logger })
  const disk = { isFailing: false, level }
  const deps = { logger, stores: stores as unknown as PartitionStores, disk, level: () => disk.level }
  for (const job of shrinkerJobs(deps))
    scheduler.add(job, { all: () => [replica as unknown as Replica], has: () => !replica.closed })
  scheduler.start()
  t.teardown(() => scheduler.stop())
  return { clock, calls, replica, disk }
}

test('the less room a disk has, the less garbage is worth a compaction', async t => {
  const cases: [Setup, string][] = [
    [{ bytes: 100, deleted: 25 }, 'thorough'],
    [{ bytes: 100, deleted: 24 }, ''],
    [{ bytes: 8, deleted: 7 }, ''],
    [{ bytes: 100, tail: 90 }, ''],
    [{ level: 'tight', bytes: 4, tail: 1 }, 'thorough'],
    [{ level: 'tight', bytes: 100, deleted: 24 }, ''],
    [{ level: 'full', bytes: 100, deleted: 2 }, 'thorough'],
    [{ level: 'full', bytes: 100, deleted: 1.5 }, ''],
    [{ level: 'full', bytes: 1, deleted: 0.9 }, ''],
    [{ bytes: 100, deleted: 40, room: 60 }, 'thorough'],
    [{ bytes: 100, deleted: 40, room: 59 }, 'light'],
    [{ bytes: 20, clearedPages: 1 }, 'sweep'],
    [{ bytes: 20, clearedPages: 2 }, 'sweep,sweep,thorough'],
  ]
  for (const [setup, expected] of cases) {
    const { clock, calls } = start(t, setup)
    await clock.advance(10_000)
    t.is(calls.join(), expected, JSON.stringify(setup))
  }
})

test('a failed compaction is reported, and repeated after a minute', async t => {
  const { clock, calls, replica } = start(t, { bytes: 100, deleted: 50 })
  const { compact } = replica.space
  replica.space.compact = () => Promise.reject(new Error('no room'))
  await clock.advance(59_000)
  t.deepEqual(calls, ['warning'])
  replica.space.compact = compact
  await clock.advance(10_000)
  t.deepEqual(calls, ['warning', 'thorough'])
})

const NO_SPACE = Object.assign(new Error('No space left on device'), { code: 'ENOSPC' })

/** Starts a node whose first cleanup fails with `error`. */
function startFailingCleanup(t: ExecutionContext, error: Error): ReturnType<typeof start> {
  const started = start(t, { bytes: 20, clearedPages: 1 })
  const { space } = started.replica
  const { cleanUp } = space
  space.cleanUp = () => {
    space.cleanUp = cleanUp
    return Promise.reject(error)
  }
  return started
}

test('a cleanup that has met a full disk continues when space returns, and not before', async t => {
  for (const shortage of [{ isFailing: true }, { level: 'full' }]) {
    const { clock, calls, disk } = startFailingCleanup(t, NO_SPACE)
    Object.assign(disk, shortage)
    await clock.advance(30_000)
    t.deepEqual(calls, ['warning'])
    Object.assign(disk, { isFailing: false, level: 'roomy' })
    await clock.advance(3500)
    t.deepEqual(calls, ['warning', 'sweep'])
  }
})

test('a cleanup continues soon if the disk was full too briefly for anything else to notice', async t => {
  const { clock, calls } = startFailingCleanup(t, NO_SPACE)
  await clock.advance(6500)
  t.deepEqual(calls, ['warning', 'sweep'])
})

test('a cleanup is repeated after a minute if the disk stays full, or did not cause the failure', async t => {
  for (const [error, level] of [
    [NO_SPACE, 'full'],
    [new Error('the thread has ended'), 'roomy'],
  ] as const) {
    const { clock, calls, disk } = startFailingCleanup(t, error)
    disk.level = level
    await clock.advance(59_000)
    t.deepEqual(calls, ['warning'])
    await clock.advance(10_000)
    t.deepEqual(calls, ['warning', 'sweep'])
  }
})

test('a compaction that ends because its replica closes is not reported', async t => {
  const { clock, calls, replica } = start(t, { bytes: 100, deleted: 50 })
  replica.space.compact = async () => {
    replica.closed = true
    throw new Error('closed')
  }
  await clock.advance(10_000)
  t.deepEqual([replica.closed, calls], [true, []])
})

test('a compaction without room that frees nothing is reported, and is not repeated at once', async t => {
  const { clock, calls, replica } = start(t, { level: 'full', bytes: 100, deleted: 40, room: 10 })
  replica.space.compact = async () => void calls.push('in vain')
  await clock.advance(59_000)
  t.deepEqual(calls, ['in vain', 'warning'])
})

test('a slow span is compacted if the disk has room for that', async t => {
  for (const [bytes, room, expected] of [
    [100, 100, 'span'],
    [100, 99, ''],
    [10_000, 2048, 'span'],
  ] as const) {
    const { clock, calls, replica } = start(t, { bytes, room })
    replica.space.hasSlowSpan = true
    await clock.advance(10_000)
    t.is(calls.join(), expected)
  }
})
