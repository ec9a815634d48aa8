/** Builds the message for an on-failure destination. As in Lambda, it contains no item data. Pure. */
import type { Delivered } from './event.ts'

export type Condition = 'RetryAttemptsExhausted' | 'RecordAgeExceeded'

export type GivenUp = {
  condition: Condition
  /** How often the function was called with these records. */
  invocations: number
  /** The status of the last response. */
  status: number
  error: string | undefined
}

export type FailureSource = { functionArn: string; streamArn: string; shard: string; requestId: string; now: number }

/** `records` must not be empty. */
export function failureText(records: Delivered[], givenUp: GivenUp, source: FailureSource): string {
  const { condition, invocations, status, error } = givenUp
  const { functionArn, streamArn, shard, requestId, now } = source
  const first = records[0]!
  const last = records.at(-1)!
  return JSON.stringify({
    requestContext: { requestId, functionArn, condition, approximateInvokeCount: invocations },
    ...(invocations > 0 && {
      responseContext: { statusCode: status, executedVersion: '$LATEST', functionError: error },
    }),
    version: '1.0',
    timestamp: new Date(now).toISOString(),
    DDBStreamBatchInfo: {
      shardId: shard,
      startSequenceNumber: first.number,
      endSequenceNumber: last.number,
      approximateArrivalOfFirstRecord: instant(first.time),
      approximateArrivalOfLastRecord: instant(last.time),
      batchSize: records.length,
      streamArn,
    },
  })
}

/** `2026-01-31T12:00:00Z` */
function instant(time: number): string {
  return `${new Date(time).toISOString().slice(0, 19)}Z`
}
