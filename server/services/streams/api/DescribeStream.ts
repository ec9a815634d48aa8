import { createdAt, type StreamRecord } from '../../../cluster/state/tables/table-streams.ts'
import { invalidParameter } from '../../../data/model/errors.ts'
import { type Call, operation } from '../../../gateway/operation.ts'
import { on, streamIn } from '../../../gateway/permissions/declare.ts'
import { enumeration, integer, required, structure, unquoted } from '../../../gateway/shape/shape.ts'
import { SECOND } from '../../dynamodb/tables/limits.ts'
import { chainedPartitions } from '../lineage.ts'
import { canBeClosed, type Shard, sequenceText, shardsAfter, shardsOf } from '../shards.ts'
import { arnOf, findShard, findStream, INVALID_ARN, shardId, streamArn } from './find.ts'

const PAGE = 100

type ShardDescription = {
  ShardId: string
  ParentShardId?: string
  SequenceNumberRange: { StartingSequenceNumber: string; EndingSequenceNumber?: string }
}

export const describeStream = operation({
  name: 'DescribeStream',
  kind: 'control',
  input: structure({
    StreamArn: required({ ...streamArn, empty: INVALID_ARN }, INVALID_ARN),
    Limit: unquoted(integer({ min: 1, max: PAGE })),
    ExclusiveStartShardId: shardId,
    ShardFilter: structure({ Type: enumeration(['CHILD_SHARDS']), ShardId: shardId }, { name: 'ShardFilter' }),
  }),
  permissions: on(streamIn('StreamArn'), 'shared'),
  async handle({ StreamArn, Limit = PAGE, ExclusiveStartShardId = '', ShardFilter }, call) {
    if (ShardFilter && !(ShardFilter.Type && ShardFilter.ShardId)) {
      throw invalidParameter('ShardFilter must specify both Type and ShardId')
    }
    const cached = findStream(call, StreamArn)
    const stream = ShardFilter ? (await findShard(call, cached, ShardFilter.ShardId!)).stream : cached
    const { table, label, status, viewType, keySchema } = stream
    const rest = shardsAfter(await linkedShards(stream, call), ExclusiveStartShardId)
    const wanted = ShardFilter ? rest.filter(({ parent }) => parent === ShardFilter.ShardId) : rest
    const { page, hasMore } = await describePage(stream, wanted, Limit, call)
    return {
      StreamDescription: {
        StreamArn: arnOf(call, stream),
        StreamLabel: label,
        StreamStatus: status,
        StreamViewType: viewType,
        CreationRequestDateTime: createdAt(stream) / SECOND,
        TableName: table.name,
        KeySchema: keySchema,
        Shards: page,
        LastEvaluatedShardId: hasMore ? page.at(-1)!.ShardId : undefined,
      },
    }
  },
})

/**
 * If the stream was enabled during a merge, one parent may have been sealed too early to get a shard. The chain skips
 * it, because the shard before it would otherwise have no child (INV-S7).
 */
async function linkedShards(stream: StreamRecord, call: Call): Promise<Shard[]> {
  const shards = shardsOf(stream)
  const chained = new Set(chainedPartitions(stream))
  for (const link of shards.filter(({ partition }) => chained.has(partition))) {
    if (link.parent === undefined || (await call.streams.shard(stream, link.partition))) continue
    for (const shard of shards) if (shard.parent === link.id) shard.parent = link.parent
  }
  return shards
}

/**
 * Partitions that do not have the stream are left out. INV-S9: others take their place, because KCL continues after the
 * last shard of a page, and would repeat an empty page for ever. Only this page's partitions are called, so a partition
 * without a leader does not block other pages.
 */
async function describePage(stream: StreamRecord, shards: Shard[], limit: number, call: Call) {
  const page: ShardDescription[] = []
  let next = 0
  while (page.length < limit && next < shards.length) {
    const batch = shards.slice(next, next + limit - page.length)
    next += batch.length
    const described = await Promise.all(batch.map(shard => describeShard(stream, shard, call)))
    page.push(...described.filter(shard => shard !== undefined))
  }
  return { page, hasMore: next < shards.length }
}

async function describeShard(stream: StreamRecord, { id, partition, parent }: Shard, call: Call) {
  const state = await call.streams.shard(stream, partition)
  if (!state) return undefined
  const { since, until, last } = state
  const range: ShardDescription['SequenceNumberRange'] = { StartingSequenceNumber: sequenceText(partition, since) }
  // A shard without records ends with its highest possible number.
  if (until !== undefined && canBeClosed(stream, partition))
    range.EndingSequenceNumber = sequenceText(partition, last ?? until - 1n)
  const shard: ShardDescription = { ShardId: id, SequenceNumberRange: range }
  return parent === undefined ? shard : { ...shard, ParentShardId: parent }
}
