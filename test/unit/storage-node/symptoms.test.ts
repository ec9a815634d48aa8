/** What a process samples, and which samples become symptoms. */
import test, { type ExecutionContext } from 'ava'
import { sleep } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { nodeProbes } from '../../../server/cluster/rpc/node-probes.ts'
import {
  SAMPLE_MS,
  type Sampler,
  SymptomReporter,
  type SymptomsRecord,
} from '../../../server/cluster/state/health/symptoms.ts'
import { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import type { NodeRecord } from '../../../server/cluster/state/records.ts'
import { selfCheck } from '../../../server/cluster/storage-node/tasks/self-check.ts'
import { SYMPTOMS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

type Deps = { clock: ManualClock; leaseKeeper: LeaseKeeper }

async function reporting(t: ExecutionContext, samplerOf: (deps: Deps) => Sampler) {
  const [clock, metadata] = [new ManualClock(), new LocalMetadata(':memory:', systemRandom)]
  t.teardown(() => metadata.close())
  const leaseKeeper = new LeaseKeeper(metadata, clock, silent)
  await leaseKeeper.start()
  new SymptomReporter(
    { clock, metadata, leaseKeeper, logger: silent },
    samplerOf({ clock, leaseKeeper }),
    () => ({}),
  ).start()
  const records: string[][] = []
  await metadata.watch(SYMPTOMS, changes => {
    for (const { entry } of changes) {
      const { symptoms } = JSON.parse(entry!.value) as SymptomsRecord
      records.push(symptoms.map(({ node, sign, ms }) => `${node} ${sign} ${ms}`))
    }
  })
  return { clock, leaseKeeper, records }
}

test('a short wait is no symptom, and a lasting one is written once', async t => {
  let ms = 0
  const { clock, records } = await reporting(t, () => () => [{ node: 'a', sign: 'log', ms }])
  const pass = (samples: number, waitMs: number) => {
    ms = waitMs
    return clock.advance(samples * SAMPLE_MS)
  }
  await pass(10, 0)
  await pass(2, 5000)
  await pass(10, 0)
  t.deepEqual(records, [[]])
  for (let i = 0; i < 10; i++) await pass(1, 600 + 30 * i)
  await pass(2, 0)
  t.deepEqual(records, [[], ['a log 500'], []])
})

test('a disk is slow if its syncs or its reads are', async t => {
  const disk = { syncMs: 1, readMs: 1, probes: 0 }
  const { clock, records } = await reporting(t, deps => {
    const reads = { count: 0, ms: 0 }
    const readTimes = () => ({ count: (reads.count += 10), ms: (reads.ms += 10 * disk.readMs) })
    const probeDisk = () => {
      disk.probes += 1
      return sleep(deps.clock, disk.syncMs)
    }
    return selfCheck({ ...deps, node: 'a', engine: { readTimes }, logs: {}, probeDisk, isReady: () => true })
  })
  await clock.advance(30_000)
  t.deepEqual([records, disk.probes], [[[]], 10])
  for (const kind of ['syncMs', 'readMs'] as const) {
    disk[kind] = 1200
    await clock.advance(7000)
    const written = records.length
    await clock.advance(20_000)
    t.true(records.slice(written - 1).every(([symptom]) => /^a disk (500|1000)$/.test(symptom!)))
    disk[kind] = 1
    await clock.advance(5000)
    t.deepEqual(records.at(-1), [])
  }
})

test('a process that is never idle is sick only if it gets little CPU, and does not blame its disk', async t => {
  const cpu = { share: 0.9, ms: 0, at: 0 }
  const { clock, records } = await reporting(t, deps => {
    const cpuMs = () => {
      cpu.ms += cpu.share * (deps.clock.monotonic() - cpu.at)
      cpu.at = deps.clock.monotonic()
      return cpu.ms
    }
    Object.assign(deps.clock, { busyMs: deps.clock.monotonic, cpuMs })
    let count = 0
    const engine = { readTimes: () => ({ count: ++count, ms: 2000 * count }) }
    const probeDisk = () => sleep(deps.clock, 2000)
    return selfCheck({ ...deps, node: 'a', engine, logs: {}, probeDisk, isReady: () => true })
  })
  await clock.advance(30_000)
  t.deepEqual(records, [[]])
  cpu.share = 0.1
  await clock.advance(30_000)
  t.deepEqual(records, [[], ['a cpu 500']])
})

test('a process with a tenth of a core is sick although it keeps up, unless it has hardly any work', async t => {
  for (const [busy, expected] of [[0.6, [[], ['a cpu 500']]] as const, [0.05, [[]]] as const]) {
    const { clock, records } = await reporting(t, deps => {
      const busyMs = () => busy * deps.clock.monotonic()
      Object.assign(deps.clock, { busyMs, cpuMs: () => 0.1 * busyMs() })
      return selfCheck({ ...deps, node: 'a', engine: {}, logs: {}, isReady: () => true })
    })
    await clock.advance(10_000)
    t.deepEqual<unknown, unknown>(records, expected)
  }
})

test('a server blames a node for neither the distance nor its own lateness', async t => {
  const answerMs: Record<string, number> = { near: 1, distant: 700, slow: 3000 }
  const nodes = new Map(Object.keys(answerMs).map(node => [node, { node, address: node } as NodeRecord]))
  let lateShare = 0
  const { clock, records } = await reporting(t, ({ clock, leaseKeeper }) => {
    leaseKeeper.eventLoop.lateMs = (withinMs = 0) => lateShare * withinMs
    const client = { ask: (address: string) => sleep(clock, answerMs[address]!) as Promise<never> }
    return nodeProbes({ clock, leaseKeeper, client, directory: { nodes }, roundTripMs: 175 })
  })
  await clock.advance(20_000)
  t.true(records.flat().every(symptom => symptom.startsWith('slow calls')))
  t.is(records.at(-1)!.length, 1)
  lateShare = 0.9
  await clock.advance(10_000)
  t.deepEqual(records.at(-1), [])
})
