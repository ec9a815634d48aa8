/** Encodes errors. Those that callers handle keep their class; all others arrive as RemoteError. */

import { DynamoError } from '../../data/model/errors.ts'
import { isOverloadCause, overloaded, Throttled } from '../../data/model/throttling.ts'
import { WorkLost } from '../../engine/detached/errors.ts'
import { Interrupted, LeaderError, NotLeading } from '../../engine/replica/errors.ts'
import { LogUnavailable } from '../../ports/log/log.ts'
import type { FrameReader, FrameWriter } from './frames.ts'

/** An unexpected failure in the other process or in the protocol. */
export class RemoteError extends Error {
  override name = 'RemoteError'
}

type Sent =
  | ({ kind: 'dynamo'; overload?: { cause: string; index?: string } } & Pick<
      DynamoError,
      'type' | 'code' | 'message' | 'members' | 'status' | 'consumed'
    >)
  | { kind: 'notLeading' | 'interrupted'; message: string; leader: string | undefined }
  | { kind: 'logUnavailable' | 'workLost'; message: string }
  | { kind: 'internal'; name: string; message: string }

export function writeError(out: FrameWriter, error: unknown): void {
  out.json(sentOf(error))
}

export function readError(fields: FrameReader): Error {
  const sent = fields.json<Sent>()
  switch (sent.kind) {
    case 'dynamo':
      return dynamoError(sent)
    case 'notLeading':
      return new NotLeading(sent.message, sent.leader)
    case 'interrupted':
      return new Interrupted(sent.message, sent.leader)
    case 'logUnavailable':
      return new LogUnavailable(sent.message)
    case 'workLost':
      return new WorkLost(sent.message)
    default:
      return new RemoteError(`${sent.name}: ${sent.message}`)
  }
}

/** Tells whether the error is an expected outcome of a call rather than a fault. */
export function isAnswer(error: unknown): boolean {
  return [DynamoError, LeaderError, LogUnavailable, WorkLost].some(expected => error instanceof expected)
}

function sentOf(error: unknown): Sent {
  if (error instanceof DynamoError) {
    const { type, code, message, members, status, consumed } = error
    const overload = error instanceof Throttled ? { cause: error.cause, index: error.index } : undefined
    return { kind: 'dynamo', type, code, message, members, status, consumed, overload }
  }
  const { name, message } = error instanceof Error ? error : new Error(String(error))
  if (error instanceof LeaderError) {
    const kind = error instanceof Interrupted ? 'interrupted' : 'notLeading'
    return { kind, message, leader: error.leader }
  }
  if (error instanceof WorkLost) return { kind: 'workLost', message }
  return error instanceof LogUnavailable ? { kind: 'logUnavailable', message } : { kind: 'internal', name, message }
}

function dynamoError(sent: Sent & { kind: 'dynamo' }): DynamoError {
  const { type, code, message, members, status, consumed, overload } = sent
  if (overload && isOverloadCause(overload.cause)) return overloaded(overload.cause, overload.index)
  const error = new DynamoError(type.slice(0, type.length - code.length), code, message, members, status)
  error.consumed = consumed
  return error
}
