/** How the child of a split takes its clone from the data folder. */
import { mkdirSync, rmSync } from 'node:fs'
import test from 'ava'
import { sleep, systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import type { PartitionRecord } from '../../../server/cluster/state/records.ts'
import { Forks } from '../../../server/cluster/storage-node/stores/forks.ts'
import { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import type { Metadata } from '../../../server/ports/metadata/metadata.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const recordOf = (id: string) => ({ id, schema: { filling: true, sources: ['parent'] } }) as PartitionRecord
const { signal } = new AbortController()

test('a child whose clone is deleted at the last moment copies another replica', async t => {
  const stores = new PartitionStores(await tempFolder(t), {} as Metadata, 'n1', rocksEngine(t))
  const clone = stores.clone('parent', 'child')
  mkdirSync(clone)
  stores.begin = async () => rmSync(clone, { recursive: true })
  const deps = { clock: systemClock, logger: silent }
  t.false(await new Forks({ stores, scheduler: new Scheduler(deps), ...deps }).inherit(recordOf('child'), signal))
})

/** Taking a clone lasts 200 ms. */
function busyNode() {
  const manual = new ManualClock()
  // Every timer is a little late, as it is beside other work on a machine that still has free cores.
  const clock = { ...manual, after: (ms: number, task: () => void) => manual.after(ms + 2, task), busyMs: () => 0 }
  const deps = { clock, logger: silent, requests: { exist: true } }
  const starts: number[] = []
  const done = async () => {}
  async function change() {
    starts.push(manual.monotonic())
    await sleep(manual, 200)
  }
  const fileSystem = { exists: async () => true, rename: done }
  const paths = { clone: () => '', incoming: () => '', path: () => '' }
  const stores = { fileSystem, ...paths, change, begin: done, install: done, deleteStore: done }
  const forks = new Forks({ stores: stores as unknown as PartitionStores, scheduler: new Scheduler(deps), ...deps })
  return { manual, starts, forks }
}

test('children take their clones one at a time on a busy node, and stop resting when they are late', async t => {
  const { manual, starts, forks } = busyNode()
  const taken = Promise.all(Array.from({ length: 9 }, (_, i) => forks.inherit(recordOf(`child-${i}`), signal)))
  await manual.advance(7000)
  t.true((await taken).every(Boolean))
  const gaps = starts.slice(1).map((start, i) => Math.round((start - starts[i]!) / 200))
  t.deepEqual(gaps.slice(0, 4), [5, 5, 5, 5])
  t.deepEqual(gaps.slice(5), [1, 1, 1])
})

test('a closing node finishes the clone that it has begun, and waits for no other', async t => {
  const { manual, starts, forks } = busyNode()
  const closing = new AbortController()
  const outcomes: unknown[] = []
  const note = (outcome: unknown) => outcomes.push(outcome)
  for (const child of ['first', 'second']) forks.inherit(recordOf(child), closing.signal).then(note, note)
  while (starts.length === 0) await manual.advance(10)
  closing.abort('closed')
  await manual.advance(10)
  t.deepEqual(outcomes, ['closed'])
  await manual.advance(7000)
  t.deepEqual(outcomes, ['closed', true])
  t.is(starts.length, 1)
})
