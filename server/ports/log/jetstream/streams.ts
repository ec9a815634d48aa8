/**
 * What the logs need from NATS. `connection.ts` implements it, and so does the simulation. Each request is sent once,
 * has a short timeout, and rejects if it is not answered.
 */

import { retry } from '../../../base/async/retry.ts'
import type { Clock } from '../../../base/clock.ts'
import { LogLost, LogUnavailable } from '../log.ts'

/** A subject and the stream that stores it. */
export type Address = { stream: string; subject: string }

/** A message with `movedTo` fences a log in its stream, and names the shared stream that continues it. */
export type Message = { sequence: number; data: Uint8Array; movedTo?: string }

export type Publication = Omit<Message, 'sequence'> & {
  /** The message is stored only if the last one of the stream, or of its subject, has this sequence. 0 means none. */
  expects?: { of: 'stream' | 'subject'; last: number }
}

/** The message may or may not be stored. With `final`, another attempt is useless. */
export type Unknown = { kind: 'unknown'; reason: string; final?: boolean }
/** `last` is the sequence that the expectation should have named. */
export type Receipt = { kind: 'stored'; sequence: number } | { kind: 'refused'; last: number } | Unknown

export type StreamState = { first: number; last: number; messages: number; subjects: number }
/** NATS places a stream on servers that have all its `tags`, and none of those that begin with `!`. */
export type StreamShape = Address & { replicas: number; first?: number; keepsOnlyLast?: boolean; tags?: string[] }

export interface NatsStreams {
  readonly isClosed: boolean
  /** This number changes whenever the connection is lost or established. */
  readonly connection: number
  /** The time since the connection was lost, or 0 while it is up. */
  readonly disconnectedMs: number
  /** Lists the streams that store a matching subject. */
  names(subject: string): Promise<string[]>
  /** Returns undefined if the stream does not exist. */
  state(stream: string): Promise<StreamState | undefined>
  /** Lists the subjects that have messages. */
  subjects(stream: string): Promise<string[]>
  /** Creates a stream unless it exists. */
  create(shape: StreamShape): Promise<void>
  delete(stream: string): Promise<void>
  /** Deletes the messages of a stream or of one subject: all, or those below the sequence `before`. */
  purge(stream: string, range: { subject?: string; before?: number }): Promise<void>
  /** Moves a stream's leader to a zone, unless it is there or a replica lags or is avoided. */
  leadFrom(stream: string, zone: string): Promise<void>
  /** It never rejects. */
  publish(address: Address, publication: Publication): Promise<Receipt>
  /** Asks the stream's leader for the last message of a subject. Errors: LogLost if the stream does not exist. */
  last(address: Address): Promise<Message | undefined>
  /** Asks the stream's leader for the first message of a subject at or after a sequence. Errors: as `last`. */
  next(address: Address, from: number): Promise<Message | undefined>
  /** Reads about `maxBytes` of a subject's messages from any replica. A lagging replica may return none. */
  page(address: Address, from: number, maxBytes: number): Promise<Message[]>
  /** Sends a plain message, which is not stored and can be lost. */
  notify(subject: string, data: Uint8Array): void
  /** Receives the plain messages of other processes until the returned function is called. */
  listen(subject: string, listener: (data: Uint8Array) => void): () => void
  onReconnect(listener: () => void): void
  close(): Promise<void>
}

/** The election of a stream's leader takes nats-server up to ten seconds. */
export const RETRY_LIMIT_MS = 20_000
const RETRY_MS = 100

/** Repeats requests until they are answered. Errors: LogLost; LogUnavailable. */
export function untilAnswered<T>(streams: NatsStreams, clock: Clock, ask: () => Promise<T>): Promise<T> {
  const retryIf = (error: Error) => !streams.isClosed && !(error instanceof LogLost)
  return retry(clock, { pauseMs: RETRY_MS, limitMs: RETRY_LIMIT_MS, retryIf }, ask).catch(error => {
    throw error instanceof LogLost ? error : new LogUnavailable(`NATS does not answer: ${error.message}`)
  })
}

/**
 * Returns the answer of `last`, or of `next` from the start, and undefined only if the subject has no message. NATS also
 * answers "no message" when its store cannot be read. Its list of subjects is in memory, and tells the two apart.
 * Errors: those of `read`; others after which the request may be repeated.
 */
export async function anyMessage(
  streams: NatsStreams,
  { stream, subject }: Address,
  read: Promise<Message | undefined>,
): Promise<Message | undefined> {
  const message = await read
  if (!message && (await streams.subjects(stream)).includes(subject))
    throw new Error(`the leader of the stream ${stream} lists the subject ${subject}, but cannot read its messages`)
  return message
}

export function unknown(reason: string): Unknown {
  return { kind: 'unknown', reason }
}
