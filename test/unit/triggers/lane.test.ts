/** Windows and event ids of lanes with a backlog. */
import test from 'ava'
import { systemClock as clock } from '../../../server/base/clock.ts'
import { silent as logger } from '../../../server/base/logger.ts'
import type { ChangeRow } from '../../../server/engine/partition/command.ts'
import { DEFAULTS } from '../../../server/services/triggers/api/settings.ts'
import { TargetClient } from '../../../server/services/triggers/call/caller.ts'
import { TriggerCounters } from '../../../server/services/triggers/counters.ts'
import type { LaneCheckpoint } from '../../../server/services/triggers/records.ts'
import { Invoker } from '../../../server/services/triggers/run/invoker.ts'
import { ShardLane } from '../../../server/services/triggers/run/lane.ts'
import { lanesFor } from '../../../server/services/triggers/run/lanes.ts'
import { Limiter } from '../../../server/services/triggers/run/limiter.ts'

type Options = { number: number; of: number; batchSize: number; left?: Partial<LaneCheckpoint> }
type Sent = { id: string; records: number[]; count: number; isFinal: boolean }

const HOUR_MS = 3_600_000
/** Long ago, but all within a minute. */
const TIME = Math.floor(Date.now() / HOUR_MS) * HOUR_MS - HOUR_MS
const SOURCE = { shard: 'shard', streamArn: 'arn' }

/** Reads a closed shard in pages of two changes, with a function that counts them. `keys` are the changes' keys. */
async function run(keys: number[], { number, of, batchSize, left }: Options) {
  const sent: Sent[] = []
  const messenger = {
    async ask(_: string, body: string, headers: Record<string, string>) {
      const { Records, state, isFinalInvokeForWindow: isFinal } = JSON.parse(body)
      const count = state.count ?? 0
      sent.push({ id: headers['Tavola-Id']!, records: Records, count, isFinal })
      return JSON.stringify({ state: { count: count + Records.length } })
    },
  }
  const unseen = { byService: false, before: undefined, after: undefined, oldImage: undefined, newImage: undefined }
  const rows = keys.map((key, i): ChangeRow => {
    return { ...unseen, sequence: BigInt(i), key: Buffer.from([0, 0, 0, key]), time: TIME }
  })
  const settings = { ...DEFAULTS, startingPosition: 'LATEST', batchSize, tumblingSeconds: 60 } as const
  const counters = new TriggerCounters('table', { id: 't', functionName: 'f' }, clock.now)
  const { signal } = new AbortController()
  const caller = new TargetClient({ hosts: [], region: 'us-east-1' }, messenger, clock)
  const trigger = { target: { kind: 'nats', subject: 'f' }, onFailure: undefined, functionArn: 'f', ...SOURCE } as const
  const shared = { stopping: signal, calls: signal, counters, clock, logger }
  const limiter = new Limiter(() => ({}), clock)
  const invoker = new Invoker(
    { ...trigger, settings },
    { ...shared, caller, limiter, uuid: () => 'uuid', result: () => {} },
  )
  const lane = new ShardLane(
    {
      ...{ ...shared, number, of, settings, source: SOURCE, isRetired: false, invoker, moved: () => {} },
      changed: async () => {},
      async read(from) {
        const next = BigInt(rows.length)
        const page = rows.slice(Number(from), Number(from) + 2)
        const resume = from + 2n < next ? from + 2n : undefined
        return { since: 0n, until: next, trimmed: 0n, next, rows: page, resume }
      },
      recordOf: ({ sequence, time }) => ({ sequence, number: `${sequence}`, time, text: `${sequence}` }),
    },
    { from: '0', ...left },
  )
  await lane.run()
  return sent
}

test('a window stays open across changes of other lanes', async t => {
  const sent = await run([0, 1, 1, 1, 1, 1, 0], { number: 0, of: 2, batchSize: 1 })
  t.deepEqual(
    sent.map(({ id: _, ...rest }) => rest),
    [
      { records: [0], count: 0, isFinal: false },
      { records: [6], count: 1, isFinal: false },
      { records: [], count: 2, isFinal: true },
    ],
  )
})

test('event ids are unique across lanes', async t => {
  const keys = [0, 1, 2, 3, 4, 5, 0, 1]
  const lanes = [
    await run(keys, { number: 0, of: 2, batchSize: 10 }),
    await run(keys, { number: 1, of: 2, batchSize: 10 }),
  ]
  t.deepEqual(
    lanes.map(sent => sent.map(({ count }) => count)),
    [
      [0, 4],
      [0, 4],
    ],
  )
  const ids = lanes.flat().map(({ id }) => id)
  t.is(new Set(ids).size, 4)
  t.deepEqual(
    (await run(keys, { number: 0, of: 2, batchSize: 10 })).map(({ id }) => id),
    ids.slice(0, 2),
    'sent again',
  )
  // The first change and the last one are the same as those of a lane of two, others between them are not.
  const [other] = await run([0, 1, 1, 1, 1, 1, 0], { number: 0, of: 2, batchSize: 10 })
  const [longer] = await run([0, 1, 0, 1, 1, 1, 0], { number: 0, of: 2, batchSize: 10 })
  t.not(other!.id, longer!.id)
})

const windowOf = (count: number, seconds = 60) => ({
  start: TIME,
  seconds,
  first: `${count}`,
  state: `{"count":${count}}`,
})

test('a window ended by new settings gets its final call first', async t => {
  const left = { over: [windowOf(5), windowOf(7)] }
  const sent = await run([0], { number: 0, of: 1, batchSize: 10, left })
  t.deepEqual(
    sent.map(({ count, isFinal }) => [count, isFinal]),
    [
      [5, true],
      [7, true],
      [0, false],
      [1, true],
    ],
  )
})

test('lanes keep their checkpoints as far as new settings allow', t => {
  const [a, b] = [windowOf(1), windowOf(2)]
  const lanes = [{ from: '7', window: a }, { from: '5', window: b }, { from: '9' }]
  const settings = { parallelization: 3, tumblingSeconds: 60 }
  t.deepEqual(lanesFor(lanes, settings), lanes)
  t.deepEqual(lanesFor(lanes, { ...settings, parallelization: 2 }), [
    { from: '5', ended: false, over: [a, b] },
    { from: '5', ended: false, over: [] },
  ])
  t.deepEqual(lanesFor(lanes, { ...settings, tumblingSeconds: 30 }), [
    { from: '7', over: [a] },
    { from: '5', over: [b] },
    { from: '9' },
  ])
  t.deepEqual(lanesFor(lanes, { ...settings, tumblingSeconds: 0 }), [{ from: '7' }, { from: '5' }, { from: '9' }])
})
