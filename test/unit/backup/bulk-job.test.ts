/** A bulk job on real leaders, with lost answers, restarts, splits and locks at chosen points. */

import { hash } from 'node:crypto'
import { gunzipSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { abortedWhen } from '../../../server/base/async/signal.ts'
import type { Clock } from '../../../server/base/clock.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { PartitionLeader } from '../../../server/cluster/state/leaders.ts'
import { dynamo } from '../../../server/data/model/errors.ts'
import type { BulkAnswer, BulkRequest } from '../../../server/engine/partition/bulk-put.ts'
import { decodeEntry } from '../../../server/engine/partition/entry.ts'
import type { TransactionResult } from '../../../server/engine/partition/transaction.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { convertImportedItem } from '../../../server/gateway/shape/attribute-value.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { BucketDenied, getWhole, listSorted } from '../../../server/ports/objects/objects.ts'
import { BulkJob, type BulkJobDeps } from '../../../server/services/backup/bulk/job.ts'
import { BulkOperations } from '../../../server/services/backup/bulk/operations.ts'
import { BulkInput } from '../../../server/services/backup/bulk/puts/input.ts'
import { JsonSplitter } from '../../../server/services/backup/bulk/puts/json-splitter.ts'
import {
  FIRST_CHECKPOINT,
  type PutParameters,
  type PutRecord,
} from '../../../server/services/backup/bulk/puts/records.ts'
import { type PutDeps, putWork } from '../../../server/services/backup/bulk/puts/work.ts'
import { DAY_MS } from '../../../server/services/backup/bulk/records.ts'
import { AwkwardBuckets } from '../../helpers/awkward-objects.ts'
import fc from '../../helpers/fast-check.ts'
import { likePzstd } from '../../helpers/zstd.ts'
import { item, PLAIN, partitionSchema, put, S } from '../partition/fixtures.ts'
import { alone, type LedPartition, lead } from '../replica/fakes.ts'
import { realm } from './archived.ts'
import { tableRecord } from './fixtures.ts'

/** Runs in place of the `n`th call that has puts, counted from 1. */
type Fault = (n: number, send: () => Promise<BulkAnswer>, request: BulkRequest) => Promise<BulkAnswer>

const RECORDS = 1500
const FAILING = { ConditionExpression: 'attribute_exists(p)' }

/** Every hundredth record fails its condition. Sleeping advances the clock and takes no time. */
async function world(t: ExecutionContext, more: Partial<PutParameters> = {}) {
  const time = { now: 1_700_000_000_000 }
  const clock: Clock = {
    now: () => time.now,
    monotonic: () => time.now,
    soon: task => void setImmediate(task),
    after(ms, task) {
      // The leaders' periodic work never becomes due.
      if (ms >= 1000) return () => {}
      const timer = setImmediate(() => {
        time.now += ms
        task()
      })
      return () => clearImmediate(timer)
    },
  }
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const buckets = new AwkwardBuckets()
  const [input, output] = [await buckets.open('in'), await buckets.open('out')]
  const records = Array.from({ length: RECORDS }, (_, s) => ({ Item: item('p', s), ...(s % 100 === 99 && FAILING) }))
  await input.put('a', Buffer.from(records.map(record => JSON.stringify(record)).join('\n')))
  const decider: { outcome: TransactionResult | 'running' } = { outcome: 'running' }
  const peers = { ...alone, outcome: async () => decider.outcome }
  const partitions = new Map<string, LedPartition>([['source', await lead({ clock, peers })]])
  t.teardown(() => {
    for (const { leader } of partitions.values()) leader.stop('the test is over')
    return metadata.close()
  })
  const state = { table: tableRecord(), calls: 0, fault: ((_, send) => send()) as Fault }
  const find = (id: string) => {
    const { leader } = partitions.get(id)!
    const bulkPut = (request: BulkRequest) => {
      const send = () => leader.bulkPut(request)
      return request.puts.length === 0 ? send() : state.fault(++state.calls, send, request)
    }
    return { bulkPut } as PartitionLeader
  }
  const shared = { metadata, clock, realm, random: systemRandom }
  const deps: BulkJobDeps & PutDeps = {
    ...shared,
    buckets,
    tables: { latest: async () => state.table },
    leaders: { find },
    admitBulk: (_table, _items, write) => write(),
    checkJson: convertImportedItem,
  }
  const operations = new BulkOperations(shared)
  const parameters: PutParameters = {
    tableName: 'Plain',
    input: { S3Bucket: 'in', S3BucketOwner: '', InputFormat: 'DYNAMODB_JSON', InputCompressionType: 'NONE' },
    output: { S3Bucket: 'out', S3BucketOwner: '', OutputType: ['CONDITION_CHECK_FAILURE'] },
    tier: 'STANDARD',
    clientToken: 'token',
    ...more,
  }
  const { id } = await operations.start(state.table, { parameters, checkpoint: FIRST_CHECKPOINT })
  const record = async () => (await operations.find(id)) as PutRecord
  const run = async (stopped = () => false) => {
    for (const task of await new BulkJob(deps, () => putWork(deps)).tasks())
      await task.run(abortedWhen(stopped), () => {})
  }
  /** Returns the sort keys of all writes of the job, in order. */
  const writes = async () => {
    const logs = await Promise.all([...partitions.values()].map(({ log }) => log.read(0, 1e9)))
    const entries = logs.flat().map(({ bytes }) => decodeEntry(bytes))
    const items = entries
      .flatMap(entry => (entry.kind === 'write' ? entry.effects : []))
      .map(({ image }) => JSON.parse(image!.json))
    return items.filter(({ newer }) => !newer).map(({ s }) => Number(s.N))
  }
  return {
    decider,
    ...{ time, state, deps, input, output, operations, parameters, id, record, run, writes },
    source: partitions.get('source')!,
    /** Divides the input among the files `a` to `e`. */
    async divide() {
      const lines = records.map(record => JSON.stringify(record))
      for (const name of 'abcde') await input.put(name, Buffer.from(lines.splice(0, RECORDS / 5).join('')))
    },
    /** Runs the job until the `n`th call has been applied. Its answer is lost. */
    async killAfter(n: number) {
      let isKilled = false
      state.fault = async (call, send) => {
        const answer = await send()
        isKilled = call === n
        if (isKilled) throw new Interrupted('killed')
        return answer
      }
      await t.throwsAsync(run(() => isKilled))
    },
    /** Replaces the partition with one that has no receipt. */
    async split() {
      await partitions
        .get('source')!
        .leader.adopt(partitionSchema(PLAIN, {}, { version: 2, sealed: true, closing: true }))
      partitions.set('child', await lead({ clock }))
      const [slice] = state.table.partitions
      const retired = [{ ...slice!, heirs: ['child'], since: 0 }]
      state.table = { ...state.table, partitions: [{ ...slice!, id: 'child' }], retired }
    },
    async checkExactlyOnce() {
      const numbers = [...records.keys()]
      t.like(await record(), { status: 'COMPLETED', checkpoint: { processed: RECORDS, tableBytes: RECORDS * 1024 } })
      t.deepEqual(
        (await writes()).sort((a, b) => a - b),
        numbers.filter(s => s % 100 !== 99),
      )
      const files = (await listSorted(output, '')).filter(({ name }) => name.endsWith('.gz'))
      const texts = await Promise.all(files.map(async ({ name }) => String(gunzipSync(await getWhole(output, name)))))
      const reported = texts
        .join('')
        .trim()
        .split('\n')
        .map(line => JSON.parse(line).itemLocation.itemIndex)
      t.deepEqual(
        reported,
        numbers.filter(s => s % 100 === 99),
      )
    },
  }
}

const newer = (s: number) => put(item('p', s, { newer: S('yes') }))

test('a restarted job does not write a record again, so a newer write stays', async t => {
  const { killAfter, source, time, run, checkExactlyOnce } = await world(t)
  await killAfter(2)
  await source.leader.write(newer(600))
  time.now += 20 * DAY_MS
  await run()
  await checkExactlyOnce()
  t.regex((await source.leader.get(newer(600).key))!.json, /newer/)
})

test('a job continues from its checkpoint, and reports each failed condition once', async t => {
  const { killAfter, record, run, checkExactlyOnce } = await world(t, { maxUnits: 1024 })
  await killAfter(11)
  t.true((await record()).checkpoint.index > 1000)
  await run()
  await checkExactlyOnce()
})

test('a partition that is split before the restart still tells what it has written', async t => {
  const { killAfter, split, source, time, run, checkExactlyOnce } = await world(t)
  await killAfter(2)
  await split()
  t.true(await source.store.transactions.hasTokens(time.now + 30 * DAY_MS))
  await run()
  await checkExactlyOnce()
  t.false(await source.store.transactions.hasTokens(time.now))
})

test('lost answers and a split during the job repeat nothing', async t => {
  const { state, split, run, checkExactlyOnce } = await world(t)
  state.fault = async (n, send) => {
    const answer = await send()
    if (n === 3) await split()
    if (n === 1 || n === 3) throw new Interrupted('lost')
    return answer
  }
  await run()
  await checkExactlyOnce()
})

test('a call that arrives late is refused, during the job and after its end', async t => {
  const { state, source, time, run, checkExactlyOnce } = await world(t)
  let late: () => Promise<BulkAnswer>
  state.fault = async (n, send) => {
    if (n === 1) {
      late = send
      throw new Interrupted('delayed')
    }
    await t.throwsAsync(late, { instanceOf: NotLeading })
    return send()
  }
  await run()
  await t.throwsAsync(late!, { instanceOf: NotLeading })
  await checkExactlyOnce()
  t.false(await source.store.transactions.hasTokens(time.now + 11 * 60_000))
})

test('a former controller that continues changes nothing', async t => {
  const { state, run, checkExactlyOnce } = await world(t)
  let isReplaced = false
  state.fault = async (n, send) => {
    if (n !== 2) return send()
    await run()
    return send().finally(() => (isReplaced = true))
  }
  await t.throwsAsync(run(() => isReplaced))
  await checkExactlyOnce()
})

test('a locked item is written when its transaction has ended', async t => {
  const { state, source, decider, run, writes, checkExactlyOnce } = await world(t)
  const { transactions } = source.leader
  const { ticket } = await transactions.prepare({ transaction: 'tx', home: 'other', actions: [newer(7)] })
  state.fault = async (n, send) => {
    if (n !== 4) return send()
    decider.outcome = { committed: 1 }
    await transactions.resolve({ transaction: 'tx', ticket: ticket! }, decider.outcome)
    return send()
  }
  await run()
  await checkExactlyOnce()
  t.true((await writes()).indexOf(7) > 500)
  t.notRegex((await source.leader.get(newer(7).key))!.json, /newer/)
})

test('a cancellation during an outage counts all written records', async t => {
  const { killAfter, operations, id, run, record, writes } = await world(t)
  await killAfter(2)
  await operations.cancel(id)
  await run()
  t.like(await record(), { status: 'CANCELLED', checkpoint: { processed: 1024 } })
  t.is(Math.max(...(await writes())), 1023)
})

test('MaxWriteRequestUnits paces the writes', async t => {
  const { state, time, run } = await world(t, { maxUnits: 1024 })
  const start = time.now
  let units = 0
  state.fault = async (_, send, { puts }) => {
    t.is(time.now - start, (1000 * units) / 1024)
    units += puts.length
    return send()
  }
  await run()
  t.is(units, RECORDS)
})

test('a job fails instead of continuing with a changed input, or when its receipts may have expired', async t => {
  const changed = await world(t)
  await changed.killAfter(1)
  await changed.input.put('a', await getWhole(changed.input, 'a'))
  const old = await world(t)
  await old.killAfter(1)
  old.time.now += 30 * DAY_MS
  for (const [{ run, record, state }, code] of [
    [changed, 'ObjectModifiedInS3DuringImport'],
    [old, 'Timeout'],
  ] as const) {
    await run()
    t.like(await record(), { status: 'FAILED', outcome: { failure: { code } } })
    t.is(state.calls, 1)
  }
  old.time.now += 60 * DAY_MS
  await old.run()
  t.deepEqual(await old.operations.list(), [])
})

test('a full account and an oversized input fail the job', async t => {
  const full = await world(t)
  full.deps.admitBulk = () => Promise.reject(dynamo('LimitExceededException', 'full'))
  await full.run()
  t.like(await full.record(), { status: 'FAILED', outcome: { failure: { code: 'LimitExceededException' } } })
  const limits = {
    InputObjectTooLarge: [1, 6e9],
    SizeLimitExceeded: [30, 4e9],
    S3ObjectsCountLimitExceeded: [50_001, 1],
  }
  for (const [code, [count, size]] of Object.entries(limits)) {
    const { input, run, record } = await world(t)
    input.list = async function* () {
      for (let i = 0; i < count!; i++) yield { name: String(i), size: size! }
    }
    await run()
    t.like(await record(), { status: 'FAILED', outcome: { failure: { code } } })
  }
})

test('no operation starts while an index is built', async t => {
  const { operations, parameters } = await world(t)
  const request = { ...parameters, clientToken: 'another' }
  const building = tableRecord({ id: 'other', globalIndexes: [{ status: 'CREATING' } as never] })
  await t.throwsAsync(operations.start(building, { parameters: request, checkpoint: FIRST_CHECKPOINT }), {
    message: /^Table has ongoing index operations/,
  })
})

test('JSON objects are found wherever the pieces end', t => {
  const text = fc.string({ unit: fc.constantFrom('"', '\\', '{', '}', ':', 'é', 'a') })
  const objects = fc.array(fc.dictionary(text, fc.oneof(text, fc.dictionary(text, text)), { maxKeys: 3 }))
  fc.assert(
    fc.property(objects, fc.constantFrom('', '\r\n', ' '), fc.integer({ min: 1, max: 9 }), (values, between, size) => {
      const expected = values.map(value => ({ text: JSON.stringify(value), members: Object.keys(value).length }))
      const bytes = Buffer.from(expected.map(({ text }) => text).join(between))
      const splitter = new JsonSplitter()
      const found = []
      for (let at = 0; at < bytes.length; at += size) found.push(...splitter.split(bytes.subarray(at, at + size)))
      splitter.end()
      t.deepEqual(found, expected)
    }),
  )
})

test('a job continues after a restart and after a refusal, although each listing has another order', async t => {
  const { input, divide, killAfter, run, record, writes } = await world(t)
  await divide()
  await killAfter(2)
  input.refuses = (_, name) => name === 'e'
  await t.throwsAsync(run(), { instanceOf: BucketDenied })
  input.refuses = () => false
  await run()
  t.like(await record(), { status: 'COMPLETED', checkpoint: { processed: RECORDS } })
  t.deepEqual(
    await writes(),
    [...Array(RECORDS).keys()].filter(s => s % 100 !== 99),
  )
})

test('an operation of version 0.5 keeps the order in which it began', async t => {
  const { input, record } = await world(t)
  const listed = ['eu/1', 'eu-west/1'].map(name => ({ name, size: 1, etag: 'e' }))
  input.list = async function* () {
    yield* listed
  }
  const digest = hash('sha256', '[["eu/1",1,"e"],["eu-west/1",1,"e"]]')
  t.deepEqual((await BulkInput.list(input, { ...(await record()), input: { bytes: 2, digest } })).objects, listed)
})

test('a passing refusal does not end the output', async t => {
  const { output, run, checkExactlyOnce } = await world(t)
  let refusals = 0
  output.refuses = (_, name) => name.includes('manifest') && ++refusals < 3
  await run()
  await checkExactlyOnce()
})

test('a job reads all zstd frames, and fails if the download ends after one of them', async t => {
  const texts = [1, 2].map(s => JSON.stringify({ Item: item('p', s) }))
  const input = {
    S3Bucket: 'in',
    S3BucketOwner: '',
    InputFormat: 'DYNAMODB_JSON',
    InputCompressionType: 'ZSTD',
  } as const
  const [whole, short] = [await world(t, { input }), await world(t, { input })]
  short.input.get = async function* () {
    yield likePzstd(texts.slice(0, 1))
  }
  for (const { input, run } of [whole, short]) await input.put('a', likePzstd(texts)).then(() => run())
  t.like(await whole.record(), { status: 'COMPLETED', checkpoint: { processed: 2 } })
  t.like(await short.record(), { status: 'FAILED', outcome: { failure: { code: 'ObjectModifiedInS3DuringImport' } } })
})

test('a call that a sealed partition has fenced stays refused when the partition is reopened', async t => {
  const { leader } = await lead()
  const request = { operation: 'id', sentAt: Date.now(), keepUntil: Date.now() + 1e6, base: 0, puts: [] }
  await leader.adopt(partitionSchema(PLAIN, {}, { version: 2, sealed: true }))
  await leader.bulkPut({ ...request, call: 2 })
  await leader.adopt(partitionSchema(PLAIN, {}, { version: 3 }))
  await t.throwsAsync(leader.bulkPut({ ...request, call: 1 }), { message: /outdated/ })
})
