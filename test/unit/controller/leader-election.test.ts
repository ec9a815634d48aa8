/** Background work that one process does at a time, and another one when that is gone. */

import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import type { Signal } from '../../../server/base/async/signal.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { LeaderElection } from '../../../server/cluster/controller/leader-election.ts'
import { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { GatedMetadata, gatedClock, ProcessGate } from '../../helpers/faults.ts'
import { clock } from '../replica/fakes.ts'

const LEASE_MS = 300

type Process = { fate: ProcessGate; works: boolean; holds(): boolean; resign(): Promise<void>; stop(): Promise<void> }

function processes(t: ExecutionContext) {
  const shared = new LocalMetadata(':memory:', systemRandom)
  const all: Process[] = []
  t.teardown(async () => {
    for (const process of all) process.fate.kill()
    await shared.close()
  })
  return async (): Promise<Process> => {
    const fate = new ProcessGate()
    const own = gatedClock(clock, fate)
    const metadata = new GatedMetadata(shared, fate, clock, { down: false }, LEASE_MS)
    const leaseKeeper = new LeaseKeeper(metadata, own, silent)
    const work = {
      start(signal: Signal) {
        process.works = true
        process.holds = () => !signal.aborted
      },
      stop() {
        process.works = false
      },
    }
    const elected = new LeaderElection({ metadata, leaseKeeper, clock: own, logger: silent }, 'duty/test', [work])
    const resign = () => elected.stop()
    const stop = async () => {
      await resign()
      await leaseKeeper.stop()
    }
    const process: Process = { fate, works: false, holds: () => false, resign, stop }
    all.push(process)
    await leaseKeeper.start()
    await elected.start()
    return process
  }
}

test('one server is elected, and another takes over when it stops or dies', async t => {
  const start = processes(t)
  const [a, b, c] = [await start(), await start(), await start()]
  t.deepEqual([a.works, b.works, c.works], [true, false, false])
  t.true(a.holds())
  await a.stop()
  t.false(a.works)
  await until(() => b.works || c.works)
  t.not(b.works, c.works)
  const [worker, idle] = b.works ? [b, c] : [c, b]
  worker.fate.kill()
  await until(() => idle.works)
  t.true(idle.holds())
})

test('a stopping controller is replaced before its lease expires', async t => {
  const start = processes(t)
  const [a, b] = [await start(), await start()]
  await a.resign()
  await until(() => b.works)
  t.false(a.works)
  await b.resign()
  t.false(a.works || b.works)
})

test('a frozen controller notices by its own clock that it is deposed', async t => {
  const start = processes(t)
  const [a, b] = [await start(), await start()]
  const { holds } = a
  a.fate.freeze()
  await until(() => b.works)
  t.true(a.works, 'it was not told')
  t.false(holds())
  a.fate.thaw()
  await until(() => !a.works)
  t.true(b.works)
  await b.stop()
  await until(() => a.works)
  t.true(a.holds())
  t.false(holds(), 'what was begun then is over')
})
