/** The requests that enable, disable and list a table's stream. */

import { poll } from '../../../base/async/retry.ts'
import { keepAliveClock } from '../../../base/clock.ts'
import type { StreamViewType } from '../../../data/model/schema.ts'
import { BACKOFF, type Endpoint, hasCode } from '../endpoint.ts'
import type { Side } from '../item-reader.ts'
import type { TableDescription } from '../table-definition.ts'
import { whenReady } from '../table-settings.ts'
import { describeTable, waitForTable } from '../tables.ts'

export type Shard = { ShardId: string; ParentShardId?: string; SequenceNumberRange?: { EndingSequenceNumber?: string } }

type Description = { StreamStatus: string; Shards?: Shard[]; LastEvaluatedShardId?: string }

export function isClosed(shard: Shard): boolean {
  return Boolean(shard.SequenceNumberRange?.EndingSequenceNumber)
}

/** Returns the ARN of the table's stream if that is enabled. */
export function streamOf(table: TableDescription): string | undefined {
  return table.StreamSpecification?.StreamEnabled ? table.LatestStreamArn : undefined
}

/** Resolves with the stream's ARN once it records all changes. A stream that exists is kept, whatever its view type. */
export async function enableStream(side: Side, StreamViewType: StreamViewType): Promise<string> {
  const { endpoint, table } = side
  await setStream(side, { StreamEnabled: true, StreamViewType })
  const arn = streamOf(await waitForTable(endpoint, table.TableName, current => streamOf(current) !== undefined))!
  await poll(keepAliveClock, BACKOFF, async () => (await listShards(endpoint, arn)).status !== 'ENABLING')
  return arn
}

export function disableStream(side: Side): Promise<void> {
  return setStream(side, { StreamEnabled: false })
}

async function setStream(
  { endpoint, table: { TableName } }: Side,
  StreamSpecification: NonNullable<TableDescription['StreamSpecification']>,
): Promise<void> {
  const isSet = async () => {
    const current = await describeTable(endpoint, TableName)
    return Boolean(current.StreamSpecification?.StreamEnabled) === StreamSpecification.StreamEnabled
  }
  await whenReady(async () => {
    if (await isSet()) return
    // A request that is repeated after a lost response is refused.
    await endpoint.call('UpdateTable', { TableName, StreamSpecification }).catch(async error => {
      if (!hasCode(error, 'ValidationException') || !(await isSet())) throw error
    })
  })
}

/** `status` is that of the first page, so the list is complete if it is DISABLED. */
export async function listShards(endpoint: Endpoint, StreamArn: string): Promise<{ status: string; shards: Shard[] }> {
  const shards: Shard[] = []
  let status: string | undefined
  let ExclusiveStartShardId: string | undefined
  do {
    const { StreamDescription: page } = await endpoint.call<{ StreamDescription: Description }>(
      'DescribeStream',
      { StreamArn, ExclusiveStartShardId },
      { service: 'streams' },
    )
    status ??= page.StreamStatus
    shards.push(...(page.Shards ?? []))
    ExclusiveStartShardId = page.LastEvaluatedShardId
  } while (ExclusiveStartShardId)
  return { status, shards }
}
