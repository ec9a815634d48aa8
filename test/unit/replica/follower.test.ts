/** A replica that follows its log. */

import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { Follower } from '../../../server/engine/replica/follower.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
import { Behind } from '../../../server/engine/replica/log/log-recovery.ts'
import { LogUnavailable, type PartitionLog } from '../../../server/ports/log/log.ts'
import { memoryStore } from '../../helpers/stores.ts'
import { clock } from './fakes.ts'

test('a follower reports that it is behind if the log was trimmed to its end', async t => {
  let isRefreshed = false
  const log: PartitionLog = {
    depth: 1,
    isSilent: false,
    end: () => 5,
    // The adapter knows the log's end but has not learned of the trimming.
    start: () => (isRefreshed ? 6 : 1),
    append: () => Promise.reject(new Error('nobody leads here')),
    async read() {
      if (!isRefreshed) throw new LogUnavailable('entry 1 is not there')
      return []
    },
    trim: () => {},
    resume: () => false,
    async refresh() {
      isRefreshed = true
    },
    wait: async () => {},
  }
  const store = memoryStore()
  const failures: Error[] = []
  const ports = { partition: 'p', store, log, applier: new Applier(store), clock, logger: silent }
  const following = new Follower(ports, error => failures.push(error))
  await until(() => failures.length > 0)
  t.true(failures[0] instanceof Behind)
  await following.stop()
  await store.close()
})
