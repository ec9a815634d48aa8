/** Builds Lambda's DynamoDB event and interprets a function's response. Pure. */
import { createHash } from 'node:crypto'

/** A change on its way to a function. */
export type Delivered = {
  sequence: bigint
  /** The sequence number as it appears in the record. */
  number: string
  /** Epoch milliseconds. */
  time: number
  /** The record as JSON. */
  text: string
  /** The request that made the change, as a `traceparent`, if it was traced. */
  trace?: string
}

export type WindowPart = {
  /** Epoch milliseconds. */
  start: number
  end: number
  /** JSON text. */
  state: string
  shard: string
  /** The window's first sequence number, which distinguishes the windows of different lanes. */
  first: string | undefined
  streamArn: string
  isFinal: boolean
  isTerminatedEarly: boolean
}

/** A larger state ends its window early. */
const MAX_STATE_BYTES = 1024 * 1024

export function eventText(records: Delivered[], window?: WindowPart): string {
  const list = `{"Records":[${records.map(({ text }) => text).join(',')}]`
  if (!window) return `${list}}`
  const { start, end, state, shard, streamArn, isFinal, isTerminatedEarly } = window
  return (
    `${list},"window":{"start":"${instant(start)}","end":"${instant(end)}"},"state":${state},"shardId":"${shard}",` +
    `"eventSourceARN":"${streamArn}","isFinalInvokeForWindow":${isFinal},"isWindowTerminatedEarly":${isTerminatedEarly}}`
  )
}

/**
 * Returns an id by which receivers can detect repeated events. It hashes all sequence numbers, because other filters or
 * lane counts can select different records between the same first and last one.
 */
export function eventId(shard: string, records: Delivered[], window?: WindowPart): string {
  const numbers = records.map(({ number }) => number)
  const place = records.length > 0 ? `${numbers[0]}-${numbers.at(-1)}` : `window-${window!.start}`
  const content = [...numbers, window?.first, window?.state].join()
  return `${shard}:${place}:${createHash('sha256').update(content).digest('hex').slice(0, 16)}`
}

/** `2026-01-31T12:00:00Z` */
function instant(time: number): string {
  return `${new Date(time).toISOString().slice(0, 19)}Z`
}

/** `failedAt` is the index of the first failed record, or the number of records if all succeeded. */
export type BatchResult = { failedAt: number; state?: string; isStateTooLarge?: boolean } | { problem: string }

/** Interprets the body of a function's response. */
export function batchResultOf(
  body: string,
  records: Delivered[],
  wants: { failures: boolean; state: boolean },
): BatchResult {
  if (!wants.failures && !wants.state) return { failedAt: records.length }
  const answer = parsed(body)
  if (answer === undefined) return { problem: 'Function call failed: the answer is not JSON' }
  const members = (answer ?? {}) as { batchItemFailures?: unknown; state?: unknown }
  const failedAt = wants.failures ? firstFailure(members.batchItemFailures, records) : records.length
  if (!wants.state) return { failedAt }
  if (typeof members.state !== 'object' || members.state === null)
    return { problem: 'Function call failed: the answer has no state' }
  const state = JSON.stringify(members.state)
  return { failedAt, state, isStateTooLarge: Buffer.byteLength(state) > MAX_STATE_BYTES }
}

/** A malformed failure list fails the whole batch, as in Lambda. */
function firstFailure(failures: unknown, records: Delivered[]): number {
  if (failures === undefined || failures === null) return records.length
  if (!Array.isArray(failures)) return 0
  let first = records.length
  for (const failure of failures as unknown[]) {
    const place = records.findIndex(
      ({ number }) => number === (failure as { itemIdentifier?: unknown })?.itemIdentifier,
    )
    if (place < 0) return 0
    first = Math.min(first, place)
  }
  return first
}

/** Returns null for an empty body, and undefined for invalid JSON. */
function parsed(body: string): unknown {
  if (body.trim() === '') return null
  try {
    return JSON.parse(body) as unknown
  } catch {
    return undefined
  }
}
