/** The interface for tracing requests. */
import type { IncomingHttpHeaders } from 'node:http'
import type { Tracer } from '../base/tracer.ts'

/** The fields that link a log line to its trace. */
export type TraceIds = { trace_id: string; span_id: string }

/** The outcome of a request. */
export type RequestEnd = {
  /** Names of the tables that it touched. */
  tables: string[]
  /** It is undefined if the client has disconnected. */
  status: number | undefined
  /** The error's code, if it failed. */
  error: string | undefined
  /** The unexpected error behind a status of 500 or more, or behind a failed part of a batch. */
  cause: Error | undefined
}

/** The span of a request, from its arrival to its answer. */
export interface RequestSpan {
  readonly ids: TraceIds
  /** Calls `work` with this span as the current one. */
  run<A, B, R>(work: (a: A, b: B) => R, a: A, b: B): R
  end(end: RequestEnd): void
}

export interface RequestTracer extends Tracer {
  /** `operation` is undefined if the request names no known operation. */
  begin(operation: string | undefined, requestId: string, headers: IncomingHttpHeaders): RequestSpan
  /** Sends the remaining spans. */
  close(): Promise<void>
}
