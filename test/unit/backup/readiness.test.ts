import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import type { Clock } from '../../../server/base/clock.ts'
import type { Tables } from '../../../server/cluster/state/database.ts'
import { untilIndexed } from '../../../server/services/backup/loading/readiness.ts'
import { table } from '../../helpers/table-records.ts'

const INDEXED = table('T', 'pk', { global: { byG: { key: 'g' } } })

/** Returns the simulated time that the wait takes if the index catches up after `lagMs`. */
async function waitFor(lagMs: number): Promise<number> {
  let time = 0
  const clock = {
    monotonic: () => time,
    after(ms, task) {
      time += ms
      queueMicrotask(task)
      return () => {}
    },
  } as Clock
  const statistics: Tables['statistics'] = async () => ({
    table: { items: 1, bytes: 1 },
    indexes: {},
    indexesLag: time < lagMs || undefined,
  })
  await untilIndexed({ tables: { statistics } as Tables, clock }, INDEXED, NEVER_ABORTED)
  return time
}

test('a filled table waits for its global indexes, but at most for a minute', async t => {
  t.is(await waitFor(0), 0)
  t.is(Math.floor((await waitFor(3000)) / 1000), 3)
  t.is(Math.floor((await waitFor(Number.POSITIVE_INFINITY)) / 1000), 60)
})
