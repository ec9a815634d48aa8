import test from 'ava'
import { ClusterStreams } from '../../../server/cluster/router/streams.ts'
import { streamsOf } from '../../../server/cluster/state/tables/table-streams.ts'
import { internalServerError } from '../../../server/data/model/errors.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import type { ShardState } from '../../../server/engine/partition/command.ts'
import { type Call, JsonText } from '../../../server/gateway/operation.ts'
import { describeStream } from '../../../server/services/streams/api/DescribeStream.ts'
import { getRecords } from '../../../server/services/streams/api/GetRecords.ts'
import { getShardIterator } from '../../../server/services/streams/api/GetShardIterator.ts'
import { sequenceText, shardsOf } from '../../../server/services/streams/shards.ts'
import { type Ask, listShards } from '../../helpers/stream-consumer.ts'
import { table } from '../../helpers/table-records.ts'
import { clock } from '../replica/fakes.ts'

const LABEL = '2026-01-01T00:00:00.000'
const RECORD: TableRecord = {
  ...table('Pets', 'id'),
  stream: { viewType: 'KEYS_ONLY' },
  latestStreamLabel: LABEL,
  partitions: [1, 2, 3].map(n => ({ id: `${n}0000000-0000-0000-0000-000000000000`, from: n, to: n + 1 })),
}

test('a partition without a leader does not block other pages of shards', async t => {
  const [stream] = streamsOf(RECORD, 0)
  const [first, second, third] = shardsOf(stream!)
  const asked: string[] = []
  const call = {
    region: 'us-east-1',
    account: '123456789012',
    database: { tables: { find: () => undefined } },
    streams: {
      find: () => stream,
      async shard(_: unknown, partition: string) {
        asked.push(partition)
        if (partition === first!.partition) throw internalServerError()
        return { since: 1n, until: undefined, trimmed: 0n, next: 5n }
      },
    },
  } as unknown as Call
  const StreamArn = `arn:aws:dynamodb:us-east-1:123456789012:table/Pets/stream/${LABEL}`
  const describe = async (request: { ExclusiveStartShardId?: string; Limit?: number }) => {
    const { StreamDescription } = (await describeStream.handle({ StreamArn, ...request }, call)) as {
      StreamDescription: { Shards: { ShardId: string }[]; LastEvaluatedShardId?: string }
    }
    return [StreamDescription.Shards.map(({ ShardId }) => ShardId), StreamDescription.LastEvaluatedShardId]
  }
  await t.throwsAsync(describe({}), { name: 'InternalServerError' })
  asked.length = 0
  t.deepEqual(await describe({ ExclusiveStartShardId: first!.id, Limit: 1 }), [[second!.id], second!.id])
  t.deepEqual(await describe({ ExclusiveStartShardId: second!.id }), [[third!.id], undefined])
  t.deepEqual(asked, [second!.partition, third!.partition])
})

const ARN = `arn:aws:dynamodb:us-east-1:123456789012:table/Pets/stream/${LABEL}`
const OPEN: ShardState = { since: 1n, until: undefined, trimmed: 0n, next: 9n }
const SEALED: ShardState = { ...OPEN, until: 8n, last: 5n }

/** Returns a server that knows `record`, and whose leaders report `stateOf` their partition. */
function serverOf(record: TableRecord, stateOf: (partition: string) => ShardState | undefined) {
  const tables = { find: () => record, list: () => [record.name] }
  const find = (partition: string) => ({
    changes: { shard: () => stateOf(partition), read: () => ({ ...stateOf(partition), rows: [], resume: undefined }) },
  })
  const streams = new ClusterStreams({ tables, remains: { list: () => [] }, leaders: { find } as never, clock })
  const meter = { touched() {}, returnedRecords() {} }
  const call = { region: 'us-east-1', account: '123456789012', database: { tables, now: () => 0 }, streams, meter }
  const operations = { DescribeStream: describeStream, GetShardIterator: getShardIterator, GetRecords: getRecords }
  const ask: Ask = async (name, input) => {
    const answer = await operations[name as 'GetRecords'].handle(input as never, call as unknown as Call)
    return answer instanceof JsonText ? JSON.parse(answer.text) : answer
  }
  return ask
}

const [PARENT, ...CHILDREN] = RECORD.partitions
const SPLIT = {
  ...RECORD,
  partitions: CHILDREN,
  retired: [{ ...PARENT!, heirs: CHILDREN.map(({ id }) => id), since: 0 }],
}

test('a sealed shard stays open until the table record names its children', async t => {
  const closing = async (record: TableRecord) => {
    const ask = serverOf(record, partition => (partition === PARENT!.id ? SEALED : OPEN))
    const { ShardId, SequenceNumberRange } = (await listShards(ask, { StreamArn: ARN })).shards[0]!
    const iterator = await ask('GetShardIterator', { StreamArn: ARN, ShardId, ShardIteratorType: 'LATEST' })
    return [SequenceNumberRange.EndingSequenceNumber, 'NextShardIterator' in (await ask('GetRecords', iterator))]
  }
  t.deepEqual(await closing({ ...RECORD, partitions: [PARENT!] }), [undefined, true])
  t.deepEqual(await closing(SPLIT), [sequenceText(PARENT!.id, 5n), false])
})

test('children that have not opened their shards yet are waited for', async t => {
  let calls = 0
  const ask = serverOf(SPLIT, partition => (partition === PARENT!.id ? SEALED : ++calls > 4 ? OPEN : undefined))
  t.is((await listShards(ask, { StreamArn: ARN })).shards.length, 3)
})

test('partitions that were retired before the stream began leave no empty pages', async t => {
  const ask = serverOf(SPLIT, partition => (partition === PARENT!.id ? undefined : OPEN))
  t.is((await listShards(ask, { StreamArn: ARN, Limit: 1 })).shards.length, 2)
})

test('the chain of a merge skips a parent that was sealed before the stream began', async t => {
  const [first, sealedEarly, merged] = RECORD.partitions
  const retired = [first!, sealedEarly!].map(slice => ({ ...slice, heirs: [merged!.id], since: 0 }))
  const states = { [first!.id]: SEALED, [merged!.id]: OPEN }
  const ask = serverOf({ ...RECORD, partitions: [merged!], retired }, partition => states[partition])
  const { shards } = await listShards(ask, { StreamArn: ARN })
  t.deepEqual(
    shards.map(({ ParentShardId }) => ParentShardId),
    [undefined, shards[0]!.ShardId],
  )
})
