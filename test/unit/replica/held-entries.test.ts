/** Entries that a log holds back from its follower must not make reads older. */
import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { Replica } from '../../../server/engine/replica/replica.ts'
import { memoryEngine } from '../../../server/engine/store/engines/memory.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { Waiters } from '../../../server/ports/log/waiters.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { item, put } from '../partition/fixtures.ts'
import { alone, GatedLog, lead, NotedIndexes, settled } from './fakes.ts'

/** This log wakes its reader only when it is hurried. */
class HoldingLog extends GatedLog {
  readonly #waiters = new Waiters()
  #isHolding = true

  override wait = (after: number, signal?: AbortSignal) => this.#waiters.wait(after, this.end(), signal)

  hurry(): boolean {
    const wasHolding = this.#isHolding
    this.#isHolding = false
    this.#waiters.wake(this.end())
    return wasHolding
  }
}

const WRITE = put(item('a', 1))

/** Returns a follower that has not applied `WRITE` yet. */
async function given(t: ExecutionContext) {
  const led = await lead({ partition: 'p' })
  const log = new HoldingLog(led.log)
  const logs = Object.assign(new MemoryLogStore(), { open: async () => log })
  const clock = new ManualClock()
  const ports = { node: 'n', logs, indexes: new NotedIndexes(), peers: alone, engine: memoryEngine }
  const replica = await Replica.open('p', 'p', { ...ports, clock, tracer: untraced, logger: silent })
  t.teardown(() => replica.close('the test is over'))
  replica.follow('another node leads', error => t.fail(error.message))
  await led.leader.write(WRITE)
  led.leader.stop('the write is done')
  await settled()
  t.is(replica.lag, 1)
  return { replica, log, clock, end: led.applier.state }
}

test('all reads of one turn see the entries that were held back', async t => {
  const { replica } = await given(t)
  const all = { from: Buffer.alloc(4), to: Buffer.alloc(5, 0xff), reverse: false, maxBytes: 1e6 }
  const [one, many, page] = await Promise.all([
    replica.get(WRITE.key),
    replica.getMany([WRITE.key]),
    replica.range(all),
  ])
  t.deepEqual(JSON.parse(one!.json), item('a', 1))
  t.truthy(many[0])
  t.is(page.rows.length, 1)
})

test('a read does not wait long for entries that cannot be applied', async t => {
  const { replica, log, clock } = await given(t)
  log.read = () => new Promise(() => {})
  const reading = replica.get(WRITE.key)
  await clock.advance(50)
  t.is(await reading, undefined)
})

test('a leadership transfer need not ask the log for the entries that were held back', async t => {
  const { replica, log, end } = await given(t)
  log.refresh = async () => t.fail('the log was asked')
  await replica.prepare(end)
  t.is(replica.lag, 0)
})
