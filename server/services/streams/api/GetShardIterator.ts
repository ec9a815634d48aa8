import { dynamo, invalidParameter, validation } from '../../../data/model/errors.ts'
import type { ShardState } from '../../../engine/partition/command.ts'
import { operation } from '../../../gateway/operation.ts'
import { on, streamIn } from '../../../gateway/permissions/declare.ts'
import {
  enumeration,
  type Infer,
  required,
  string,
  structure,
  timestamp,
  unquoted,
} from '../../../gateway/shape/shape.ts'
import { iteratorText } from '../iterator.ts'
import { seekTime } from '../seek.ts'
import { canBeClosed, sequenceAt } from '../shards.ts'
import { findShard, findStream, INVALID_ARN, shardId, shardNotFound, streamNotFound } from './find.ts'

/** The message of TrimmedDataAccessException. */
export const TRIMMED = 'The operation attempted to read past the oldest stream record in a shard.'

/** A timestamp may be this far in the future, because the client's clock may run ahead. */
const CLOCK_TOLERANCE_MS = 1000

const input = structure({
  StreamArn: required(unquoted(string({ max: 1024 })), INVALID_ARN),
  SequenceNumber: unquoted(string({ min: 21, max: 40 })),
  ShardIteratorType: required({
    ...enumeration(['AFTER_SEQUENCE_NUMBER', 'LATEST', 'AT_TIMESTAMP', 'AT_SEQUENCE_NUMBER', 'TRIM_HORIZON']),
    terse: true,
  }),
  ShardId: required(shardId),
  Timestamp: timestamp(),
})

type Input = Infer<typeof input>
type Kind = Input['ShardIteratorType']

export const getShardIterator = operation({
  name: 'GetShardIterator',
  kind: 'control',
  input,
  permissions: on(streamIn('StreamArn'), 'shared'),
  async handle(request, call) {
    const { StreamArn: arn, ShardId, ShardIteratorType: kind, SequenceNumber } = request
    if (arn === '') throw validation(INVALID_ARN)
    const isNumbered = kind === 'AT_SEQUENCE_NUMBER' || kind === 'AFTER_SEQUENCE_NUMBER'
    if (isNumbered && SequenceNumber === undefined) throw invalidParameter('SequenceNumber cannot be null')
    const time = requestedTime(request, call.database.now())
    const { stream, partition } = await findShard(call, findStream(call, arn, streamNotFound), ShardId)
    const state = await call.streams.shard(stream, partition)
    if (!state) throw shardNotFound()

    let from: bigint | undefined
    const last = canBeClosed(stream, partition) ? state.last : undefined
    if (isNumbered) from = numberedPlace(partition, { ...state, last }, kind, SequenceNumber!)
    else if (SequenceNumber !== undefined) throw unexpected('SequenceNumber')
    else if (time !== undefined) from = await seekTime(call.streams, partition, stream.label, time)
    else if (kind === 'LATEST') from = state.until ?? state.next
    return { ShardIterator: iteratorText({ arn, shard: ShardId, from, issued: call.database.now() }) }
  },
})

/** Returns the time of an AT_TIMESTAMP request in epoch milliseconds, and undefined for the other iterator types. */
function requestedTime({ ShardIteratorType, Timestamp, SequenceNumber }: Input, now: number): number | undefined {
  if (ShardIteratorType !== 'AT_TIMESTAMP') {
    if (Timestamp !== undefined) throw unexpected('Timestamp')
    return undefined
  }
  const time = Math.round((Timestamp ?? 0) * 1000)
  if (time <= 0) throw invalidParameter('Valid timestamp must be provided when the iterator type is AT_TIMESTAMP')
  if (SequenceNumber !== undefined) throw unexpected('SequenceNumber')
  if (time > now + CLOCK_TOLERANCE_MS) {
    throw invalidParameter('Timestamp parameter cannot be greater than the current timestamp')
  }
  return time
}

function unexpected(member: keyof Input): Error {
  return invalidParameter(`${member} should not be passed for this iterator type`)
}

/** Errors: TrimmedDataAccessException, or ValidationException for a number outside the shard. */
function numberedPlace(partition: string, state: ShardState, kind: Kind, text: string): bigint {
  if (!/^\d+$/.test(text)) throw validation(`Invalid SequenceNumber: ${text}`)
  const { since, until, trimmed, next, last } = state
  const place = sequenceAt(partition, text, kind === 'AFTER_SEQUENCE_NUMBER')
  // DynamoDB reads the last record of a closed shard if it is asked for one behind it.
  if (kind === 'AT_SEQUENCE_NUMBER' && last !== undefined && last > trimmed && last < place) return last
  if (place < since || place > (until ?? next)) throw validation('Invalid SequenceNumber for the shard')
  if (place <= trimmed) throw dynamo('TrimmedDataAccessException', TRIMMED)
  return place
}
