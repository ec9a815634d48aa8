/** A trigger that reaches its shard after changes have expired. */
import test from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { Checkpoints } from '../../../server/cluster/consumers/checkpoints.ts'
import { PartitionEnds } from '../../../server/cluster/consumers/partition-ends.ts'
import type { ChangesRequest } from '../../../server/engine/partition/command.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { TargetClient } from '../../../server/services/triggers/call/caller.ts'
import { TriggerCounters } from '../../../server/services/triggers/counters.ts'
import { checkpointKey, type TriggerRecord } from '../../../server/services/triggers/records.ts'
import { Limiter } from '../../../server/services/triggers/run/limiter.ts'
import { ShardRun } from '../../../server/services/triggers/run/shard.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { PARTITION, STREAM } from '../streams/fixtures.ts'

const TRIGGER: TriggerRecord = {
  ...{ id: 'trigger', table: 'orders', label: STREAM.label, functionName: 'f', enabled: true, state: 'Enabled' },
  changedAt: 0,
  settings: {
    ...{ startingPosition: 'TRIM_HORIZON', batchSize: 1, batchingWindowSeconds: 0, parallelization: 1 },
    ...{ maximumAgeSeconds: -1, maximumRetries: -1, bisect: false, tumblingSeconds: 0, reportsFailures: false },
    ...{ filters: [], limits: {} },
  },
}

/** The changes up to 5 have expired. */
const streams = {
  ...{ list: () => [], find: () => undefined, shard: async () => undefined },
  read: async (_: string, { from }: ChangesRequest) => {
    const resume = from > 9n ? from : 9n
    return { since: 1n, until: undefined, trimmed: 5n, next: 9n, rows: [], resume }
  },
}

const ALWAYS = { validUntil: () => Number.POSITIVE_INFINITY }

for (const [from, gaps] of [
  ['0', 0],
  ['5', 1],
  ['6', 0],
] as const)
  test(`from ${from} on there are ${gaps} gaps`, async t => {
    const clock = new ManualClock()
    const metadata = new LocalMetadata(':memory:', systemRandom)
    t.teardown(() => metadata.close())
    const value = JSON.stringify({ lanes: [{ from }] })
    await metadata.commit({ guards: [], puts: [{ key: checkpointKey(TRIGGER.id, 'shard'), value }] })
    const counters = new TriggerCounters('orders', { id: 't', functionName: 'f' }, clock.now)
    const task = {
      trigger: TRIGGER,
      stream: STREAM,
      shard: { id: 'shard', partition: PARTITION },
      held: 0,
      lease: ALWAYS,
    }
    const run = new ShardRun(
      { ...task, streamArn: 'stream', functionArn: 'f' },
      {
        ...{ metadata, streams, counters, clock, logger: silent, region: 'r', uuid: () => '' },
        caller: new TargetClient({ hosts: [], region: 'r' }, undefined, clock),
        limiter: new Limiter(() => ({}), clock),
        checkpoints: new Checkpoints(metadata, clock),
        ends: new PartitionEnds({ leaders: {}, clock }),
      },
    )
    await clock.advance(2000)
    t.is(counters.gaps, gaps)
    await run.stop(0)
  })
