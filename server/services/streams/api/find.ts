/** Validates and resolves stream ARNs and shard ids. */

import { type StreamRecord, streamsOf } from '../../../cluster/state/tables/table-streams.ts'
import { checkAccount, streamArn as formatStreamArn, parseArn } from '../../../data/model/arn.ts'
import { type DynamoError, resourceNotFound, validation } from '../../../data/model/errors.ts'
import type { Call } from '../../../gateway/operation.ts'
import { string, unquoted } from '../../../gateway/shape/shape.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import { partitionOf } from '../shards.ts'

export const streamArn = unquoted(string({ min: 37, max: 1024 }))
export const shardId = unquoted(string({ min: 28, max: 65 }))

export const INVALID_ARN = 'Invalid StreamArn'

const RESOURCE = /^table\/([a-zA-Z0-9_.-]{3,255})\/stream\/([^/]+)$/

/** Errors: AccessDeniedException for another account's ARN; otherwise ValidationException for a malformed one. */
export function parseStreamArn(call: Call, text: string): { region: string; table: string; label: string } {
  const arn = parseArn(text)
  if (arn) checkAccount(call, arn)
  const [, table, label] = RESOURCE.exec(arn?.resource ?? '') ?? []
  if (!arn || table === undefined) throw validation(INVALID_ARN)
  return { region: arn.region, table, label: label! }
}

/** Errors: ResourceNotFoundException; those of `parseStreamArn`. */
export function findStream(call: Call, arn: string, missing = notFound): StreamRecord {
  const { region, table, label } = parseStreamArn(call, arn)
  if (region !== call.region) throw missing(arn)
  const stream = call.streams.find(table, label)
  if (!stream) throw maybeStale(table, missing(arn))
  touch(call, stream)
  return stream
}

/**
 * Returns the shard's partition, and a record of the stream that contains it. Consumers skip a shard that does not
 * exist, so only the metadata itself can justify that answer, and a cached record cannot.
 * Errors: ResourceNotFoundException, MetadataUnavailable.
 */
export async function findShard(
  call: Call,
  cached: StreamRecord,
  id: string,
): Promise<{ stream: StreamRecord; partition: string }> {
  const known = partitionOf(cached, id)
  if (known !== undefined) return { stream: cached, partition: known }
  const table = await call.database.tables.latest(cached.table.name)
  const streams = table?.id === cached.table.id ? streamsOf(table, call.database.now()) : []
  const stream = streams.find(({ label }) => label === cached.label)
  const partition = stream && partitionOf(stream, id)
  if (!stream || partition === undefined) throw shardNotFound()
  return { stream, partition }
}

export function notFound(arn: string): DynamoError {
  return resourceNotFound(`Requested resource not found: Stream: ${arn} not found`)
}

export function streamNotFound(): DynamoError {
  return resourceNotFound('Requested resource not found: Stream does not exist')
}

export function shardNotFound(): DynamoError {
  return resourceNotFound('Requested resource not found: Shard does not exist')
}

export function arnOf(call: Call, { table, label }: StreamRecord): string {
  return formatStreamArn(call, table.name, label)
}

/** Requests to the stream of a deleted table are not attributed to any table. */
function touch(call: Call, { table }: StreamRecord): void {
  const current = call.database.tables.find(table.name)
  if (current?.id === table.id) call.meter.touched(current)
}
