/** The jobs that delete what has expired run on a real leader. */
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import type { Job } from '../../../server/base/scheduler/job.ts'
import { SMALL_PAGE } from '../../../server/base/scheduler/policy.ts'
import { Scheduler } from '../../../server/base/scheduler/scheduler.ts'
import { RETENTION_MS } from '../../../server/cluster/state/tables/table-streams.ts'
import { TtlSweeper } from '../../../server/cluster/storage-node/jobs/ttl-sweeper.ts'
import type { Replica } from '../../../server/engine/replica/replica.ts'
import { streamRetention } from '../../../server/services/streams/retention.ts'
import { item, N, PLAIN, partitionSchema, put, S } from '../partition/fixtures.ts'
import { lead } from '../replica/fakes.ts'
import { movableClock } from '../transactions/partition-group.ts'

const TABLE = { ...PLAIN, timeToLive: 'at', stream: { label: 's', viewType: 'KEYS_ONLY' } } as const

async function given(t: ExecutionContext) {
  const { clock, advance } = movableClock()
  const { leader, store } = await lead({ schema: partitionSchema(TABLE), clock })
  t.teardown(() => leader.stop('the test is over'))
  const replica = { partition: 'p', leader } as Replica
  let written = 0
  const write = (count: number, more = {}) =>
    Promise.all(Array.from({ length: count }, () => leader.write(put(item('a', written++, more)))))
  /** Runs one task of the job, and returns the number of its steps. */
  async function run(job: Job<Replica>): Promise<number> {
    const scheduler = new Scheduler({ clock, logger: silent })
    scheduler.start()
    scheduler.add(job, { all: () => [], has: () => true })(replica)
    const statistics = scheduler.statistics.get(job.name)!
    await until(() => statistics.tasks === 0)
    scheduler.stop()
    t.is(statistics.failures, 0)
    return statistics.steps
  }
  const records = () => [...store.changes.rows(0n, 2n ** 62n)].length
  return {
    clock,
    advance,
    leader,
    replica,
    write,
    run,
    records,
    expired: { at: N(Math.floor(clock.now() / 1000) - 9) },
  }
}

test('a sweep deletes page by page, counts by table, and then leaves the partition alone', async t => {
  const { leader, write, run, expired } = await given(t)
  const tables = [leader.table]
  const sweeper = new TtlSweeper(5000, () => tables)
  await write(450, expired)
  t.is(await run(sweeper), 3)
  t.deepEqual([...sweeper.deleted()], [[leader.table, 450]])
  await run(sweeper)
  t.is(await run(sweeper), 0)
  tables.pop()
  t.is(sweeper.deleted().size, 0)
})

test('a sweep takes few large items at a time, and is urgent when items arrive faster', async t => {
  const { leader, replica, write, expired } = await given(t)
  const sweeper = new TtlSweeper(5000, () => [leader.table])
  await write(10, { ...expired, pad: S('x'.repeat(100_000)) })
  await sweeper.step(replica, SMALL_PAGE)
  t.deepEqual([leader.statistics().items, sweeper.isUrgent(replica)], [8, false])
  await write(4)
  t.true(sweeper.isUrgent(replica))
})

test('unpublished records are trimmed only at their limit, and a stream without old records costs no step', async t => {
  const { clock, advance, write, run, records } = await given(t)
  const job = streamRetention(clock, { until: () => 0n, limitMs: 2 * RETENTION_MS })
  await write(5)
  advance(RETENTION_MS + 1000)
  await run(job)
  t.true(records() > 0)
  t.is(await run(job), 0)
  advance(RETENTION_MS)
  await run(job)
  t.is(records(), 0)
})
