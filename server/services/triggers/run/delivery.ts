/**
 * Delivers one batch, with the retries, splits and limits that the trigger's settings specify.
 *
 * INV-S5  A change is delivered only with or after the earlier changes of its item, and none is skipped: the checkpoint
 * passes a record only when it has succeeded or has been reported as discarded.
 */
import { doubling } from '../../../base/async/retry.ts'
import type { Delivered } from '../event.ts'
import type { GivenUp } from '../failures.ts'

/** The result of one invocation. With `answered`, the records before `failedAt` have succeeded. */
export type Reply =
  | { kind: 'answered'; failedAt: number }
  | { kind: 'failed'; reason: string; status: number; isTooLarge?: boolean }
  | { kind: 'busy'; reason: string }

export type DeliveryPolicy = {
  /** A value of -1 means no limit. */
  maximumRetries: number
  bisect: boolean
  /** Older records are given up. */
  maximumAgeMs: number
  /** The first retry delay. It doubles up to `maxRetryMs`. */
  retryMs: number
  maxRetryMs: number
}

export type DeliveryDeps = {
  /** Errors: Aborted, after which the outcome is unknown. */
  invoke(records: Delivered[]): Promise<Reply>
  /** Discards records, and resolves when the failure destination has been notified. Errors: Aborted. */
  giveUp(records: Delivered[], why: GivenUp): Promise<void>
  /** Moves the checkpoint past this record. */
  done(record: Delivered): void
  /** Errors: Aborted. */
  wait(ms: number): Promise<void>
  now(): number
}

/** A part of the batch that is delivered as one. */
type Piece = { records: Delivered[]; attempts: number; invocations: number; last?: { status: number; error?: string } }

/** Resolves when every record has succeeded or been discarded. Errors: Aborted. */
export async function deliver(records: Delivered[], policy: DeliveryPolicy, deps: DeliveryDeps): Promise<void> {
  const pieces: Piece[] = [{ records, attempts: 0, invocations: 0 }]
  let waits = 0
  const pause = () => deps.wait(doubling(policy.retryMs, policy.maxRetryMs)(++waits))
  while (pieces.length > 0) {
    const piece = await withoutOld(pieces.pop()!, policy, deps)
    if (!piece) continue
    const reply = await deps.invoke(piece.records)
    if (reply.kind === 'busy') {
      pieces.push(piece)
      await pause()
      continue
    }
    if (needsSplit(reply, piece.records)) {
      pieces.push(...halves(piece, piece))
      continue
    }
    const rest = restOf(piece, reply, deps)
    if (!rest) {
      waits = 0
      continue
    }
    const isWhole = rest.records.length === piece.records.length
    if (isWhole && policy.bisect && rest.records.length > 1) pieces.push(...halves(piece, rest))
    else if (isSpent(rest, policy)) await giveUp(rest, 'RetryAttemptsExhausted', deps)
    else {
      pieces.push(rest)
      await pause()
    }
  }
}

/** A batch that is too large for its target is split, whatever the policy. Only a single such record is a failure. */
export function needsSplit(reply: Reply, records: Delivered[]): boolean {
  return reply.kind === 'failed' && reply.isTooLarge === true && records.length > 1
}

/** Returns the records that must be retried after a reply, if any. */
function restOf(piece: Piece, reply: Exclude<Reply, { kind: 'busy' }>, { done }: DeliveryDeps): Piece | undefined {
  const { records } = piece
  const invocations = piece.invocations + 1
  if (reply.kind === 'failed') {
    const last = { status: reply.status, error: reply.reason }
    return { records, attempts: piece.attempts + 1, invocations, last }
  }
  const { failedAt } = reply
  if (failedAt > 0) done(records[failedAt - 1]!)
  if (failedAt === records.length) return undefined
  // After a partial success, the rest counts as a new batch that has failed once.
  const attempts = failedAt > 0 ? 1 : piece.attempts + 1
  return { records: records.slice(failedAt), attempts, invocations, last: { status: 200 } }
}

/** Returns the second half first, because pieces are kept on a stack. A split does not count as an attempt. */
function halves({ attempts }: Piece, { records, invocations, last }: Piece): Piece[] {
  const middle = Math.ceil(records.length / 2)
  const half = (part: Delivered[]) => ({ records: part, attempts, invocations, last })
  return [half(records.slice(middle)), half(records.slice(0, middle))]
}

function isSpent({ attempts }: Piece, { maximumRetries }: DeliveryPolicy): boolean {
  return maximumRetries >= 0 && attempts > maximumRetries
}

/** Discards the records that are too old, and returns the rest, if any. */
async function withoutOld(piece: Piece, policy: DeliveryPolicy, deps: DeliveryDeps): Promise<Piece | undefined> {
  const oldest = deps.now() - policy.maximumAgeMs
  const first = piece.records.findIndex(({ time }) => time > oldest)
  if (first === 0) return piece
  const count = first < 0 ? piece.records.length : first
  await giveUp({ ...piece, records: piece.records.slice(0, count) }, 'RecordAgeExceeded', deps)
  return first < 0 ? undefined : { ...piece, records: piece.records.slice(count) }
}

async function giveUp(piece: Piece, condition: GivenUp['condition'], deps: DeliveryDeps): Promise<void> {
  const { records, invocations, last } = piece
  await deps.giveUp(records, { condition, invocations, status: last?.status ?? 0, error: last?.error })
  deps.done(records.at(-1)!)
}
