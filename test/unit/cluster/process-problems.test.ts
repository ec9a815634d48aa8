/** A process notices that it is starved, or that its log is slow. */
import test, { type ExecutionContext } from 'ava'
import { type Logger, silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { withCauses } from '../../../server/cluster/controller/causes.ts'
import {
  ProcessMonitor,
  readProcessProblems,
  type StoreSync,
} from '../../../server/cluster/state/health/process-problems.ts'
import { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import { AppendMeter } from '../../../server/ports/log/append-meter.ts'
import { PROCESS_PROBLEMS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

async function monitored(t: ExecutionContext) {
  const timers = new ManualClock()
  let pausedMs = 0
  const clock = { ...timers, monotonic: () => timers.monotonic() + pausedMs }
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const warnings: string[] = []
  const logger = { ...silent, warn: (_: object, text: string) => warnings.push(text) } as Logger
  const leaseKeeper = new LeaseKeeper(metadata, clock, logger)
  await leaseKeeper.start()
  leaseKeeper.eventLoop.start()
  const appends = new AppendMeter(clock)
  const files: { waitsFor: StoreSync | undefined } = { waitsFor: undefined }
  const monitor = new ProcessMonitor({ metadata, leaseKeeper, clock, logger }, { name: 'a', node: 'a', appends, files })
  monitor.start()
  return {
    ...{ metadata, clock, leaseKeeper, monitor, warnings, files },
    pause: (ms: number) => (pausedMs += ms),
    append: (ms: number) => appends.end(appends.begin() - ms, 1),
    async after(ms: number) {
      await timers.advance(ms)
      return (await readProcessProblems(metadata, clock.now())).map(({ what }) => what).join()
    },
  }
}

test('a lease that is lost in a pause names the delay, until the process has been well for a while', async t => {
  const { metadata, leaseKeeper, warnings, pause, after } = await monitored(t)
  await leaseKeeper.lease!.revoke()
  t.is(await after(3000), '')
  t.notRegex(warnings[0]!, /CPU/)
  pause(5250)
  await leaseKeeper.lease!.revoke()
  t.regex(warnings[1]!, /lacks CPU or was suspended: its event loop was 5000 ms late/)
  t.regex(await after(3000), /^a lacks CPU .* 5\.0 s late, and it lost its lease$/)
  t.is(await after(33_000), '')
  t.deepEqual(await metadata.list(PROCESS_PROBLEMS), [])
})

test('a busy process is starved only if it is late half of the time, and its record ends with it', async t => {
  const { monitor, pause, after } = await monitored(t)
  for (let i = 0; i < 20; i++) {
    pause(1000)
    t.is(await after(2000), '')
  }
  for (let i = 0; i < 20; i++) {
    pause(1000)
    await after(250)
  }
  t.regex(await after(3000), /^a lacks CPU/)
  monitor.stop()
  t.is(await after(15_000), '')
})

test('the log is slow if most appends stay slow, but not after one election', async t => {
  const { append, after } = await monitored(t)
  const round = (...times: number[]) => {
    for (const ms of times) append(ms)
    return after(3000)
  }
  t.is(await round(9000, 9000), '')
  for (let i = 0; i < 6; i++) t.is(await round(5, 5, 400), '')
  for (let i = 0; i < 4; i++) t.is(await round(5, 400, 400), '')
  t.regex(await round(400), /^most writes of a wait more than 250 ms/)
  t.is(await round(5), '')
})

test('a disk is slow if one operation on a file lasts, but not if many follow each other or the process pauses', async t => {
  const { files, pause, after } = await monitored(t)
  for (let i = 0; i < 5; i++) {
    files.waitsFor = { kind: 'sync' }
    t.is(await after(3000), '')
  }
  pause(10_000)
  t.is(await after(3000), '')
  t.regex(await after(3000), /^the disk of a is slow: a sync .* more than 6 s$/)
  files.waitsFor = undefined
  t.is(await after(96_000), '')
  files.waitsFor = { kind: 'checkpoint' }
  t.is(await after(30_000), '')
  t.regex(await after(3000), /a checkpoint .* more than 30 s$/)
})

test('separated NATS servers are named once, until their route is back', async t => {
  const { metadata, clock, leaseKeeper, after } = await monitored(t)
  let isSeparated = true
  for (const [name, separated] of Object.entries({ b: ['nats-1', 'nats-2'], c: ['nats-2', 'nats-1'] })) {
    const logs = { impairedServers: () => ({ slow: [], separated: isSeparated ? separated : [] }) }
    new ProcessMonitor({ metadata, leaseKeeper, clock, logger: silent }, { name, node: name, logs }).start()
  }
  await after(3000)
  const [problem, ...others] = await readProcessProblems(metadata, clock.now())
  t.deepEqual([problem!.reason, others], ['NatsServersSeparated', []])
  t.regex(problem!.what, /^the NATS servers nats-1, nats-2 /)
  isSeparated = false
  t.is(await after(3000), '')
})

test('a slow NATS server is named once, and explains the slow writes of every node', async t => {
  const { metadata, clock, leaseKeeper, append, after } = await monitored(t)
  let slow = ['nats-2']
  const logs = {
    impairedServers: () => ({ slow, separated: [] }),
    bottleneck: () => (slow.length > 0 ? 'all its servers' : undefined),
  }
  for (const name of ['b', 'c'])
    new ProcessMonitor({ metadata, leaseKeeper, clock, logger: silent }, { name, node: name, logs }).start()
  for (let i = 0; i < 5; i++) {
    append(400)
    await after(3000)
  }
  const [cause, ...others] = withCauses(await readProcessProblems(metadata, clock.now()))
  t.like(cause, { reason: 'NatsServerSlow', nodes: undefined })
  t.regex(cause!.what, /^the NATS server nats-2 /)
  t.deepEqual(
    others.map(({ reason, causedBy }) => [reason, causedBy]),
    ['LogSyncSlow', 'NatsBusy', 'NatsBusy'].map(reason => [reason, 'NatsServerSlow']),
  )
  slow = []
  append(5)
  t.is(await after(3000), '')
})
