/** An operation declares everything that the pipeline needs to know about it. */

import type { Streams } from '../cluster/router/streams.ts'
import type { Database } from '../cluster/state/database.ts'
import type { ExplainFailure } from '../cluster/state/health/full-etcd.ts'
import type { DynamoError } from '../data/model/errors.ts'
import type { Peer } from '../data/model/replication-group.ts'
import type { GlobalTable, TableRecord } from '../data/model/table.ts'
import type { RequestMeter } from '../telemetry/request.ts'
import type { AuthMode } from './access/auth-mode.ts'
import type { Caller } from './access/caller.ts'
import type { Part, Permission } from './access/permission.ts'
import type { HttpRequest } from './http/message.ts'
import type { Resources } from './permissions/resources.ts'
import type { JsonObject } from './shape/scalar.ts'
import type { Infer, Structure } from './shape/shape.ts'

/** A response that is already text, so that stored items are spliced in without being parsed. */
export class JsonText {
  /** Bytes are UTF-8. */
  readonly content: string | Buffer
  /** The bytes that were read for a page. They predict the cost of the next one. */
  readonly bytesRead: number | undefined

  constructor(content: string | Buffer, bytesRead?: number) {
    this.content = content
    this.bytesRead = bytesRead
  }

  get text(): string {
    return this.content.toString()
  }
}

/** The response of a handler. Undefined members are omitted, and `undefined` as a whole produces an empty body. */
export type Answer = object | JsonText | undefined

export type Authorization = {
  /** The handler runs in this account, which owns the request's resources. */
  account: string
  /** The caller's own account, if it uses the resources of another. */
  guest?: string
  /** The parts of the request that must not run. */
  refusals?: ReadonlyMap<Part, DynamoError>
}

/** What the pipeline knows about a request. Each service builds the call of its handlers from it. */
export type RequestContext = Authorization & {
  requestId: string
  meter: RequestMeter
  /** The Host header of the request. */
  host?: string
  /** It is undefined while access control is off, unless the handler checks the permissions. */
  caller?: Caller
  /** The server sent the request to itself, so it is not throttled. */
  isInternal?: boolean
}

/** What requests must first learn from other regions, and from auto scaling. Errors: ValidationException. */
export type RegionChecks = {
  regions(): string[]
  /** Returns the running check of a new process for an older copy of the table. */
  startCheck(table: TableRecord): Promise<void> | undefined
  checkNew(table: TableRecord, region: string, key: string | undefined): Promise<void>
  checkReachable(table: TableRecord): Promise<void>
  checkWriteScaling(table: TableRecord): Promise<void>
  checkDeletable(table: GlobalTable, peer: Peer): Promise<void>
}

/** The usual call of a handler: the request, and the tables and streams of one account. */
export type Call = RequestContext & {
  database: Database
  streams: Streams
  region: string
  explainFailure?: ExplainFailure
  regionChecks?: RegionChecks
  /** Auto scaling makes the call. */
  isScaling?: boolean
}

/** The work of a request, for the fair queue. `table` is the first one that it names. */
export type Work = {
  table: string | undefined
  kind: 'read' | 'write' | 'query' | 'scan' | 'select'
  items: number
  isTransaction?: boolean
}

/** The length of a request's body, and the time for which it waited to be read. */
export type Arrival = { bytes: number; waitedMs: number | undefined }

/**
 * - `item-read` and `item-write` use one item or page, and count as one event when they are throttled.
 * - `batch-read` and `batch-write` report each of their parts.
 * - `stream-read` returns records. Like the other reads, it can still be refused if memory for its answer is short.
 * - `table` describes or changes tables. Its answer waits until all processes behind the port know what it says.
 * - `control` is everything else.
 *
 * Only the first four wait in the fair queue, so tables can be managed during an overload.
 */
type Kind<Input> =
  | { kind: 'item-read' | 'item-write' | 'batch-read' | 'batch-write'; work(input: Input): Work }
  | { kind: 'stream-read' | 'table' | 'control'; work?: undefined }

/** `action` is the action with the operation's name. The method syntax lets all operations share one list. */
export type Permissions<Input> = { of(input: Input, resources: Resources, action: string): Permission[] }['of']

/** An input is checked against a shape, or read by a function if its protocol has other errors than DynamoDB. */
export type InputRule = Structure | ((json: JsonObject) => unknown)
export type InputOf<R> = R extends Structure ? Infer<R> : R extends (json: JsonObject) => infer Input ? Input : never

export type Operation<R extends InputRule = Structure, C = Call> = Kind<InputOf<R>> & {
  name: string
  /** The address of the operation in protocols that do not use its name. A named group is a member of the input. */
  http?: { method?: string; path: string | RegExp; status?: number; type?: string }
  input: R
  /**
   * `lookUp` is for permissions that depend on stored records; it runs in the caller's account.
   * With `handler`, the handler must authorize `call.caller` itself.
   */
  permissions:
    | Permissions<InputOf<R>>
    | { lookUp(input: InputOf<R>, call: C): Promise<Permissions<InputOf<R>>> }
    | 'handler'
  /** Returns true if the request needs neither a signature nor permissions. */
  isPublic?(mode: AuthMode, request: HttpRequest): boolean | Promise<boolean>
  /** The input proves the caller's identity, so the request has no signature. */
  isUnsigned?: boolean
  handle(input: InputOf<R>, call: C): Answer | Promise<Answer>
}

/** Infers the input's type. A handler that needs more than `Call` annotates its second parameter. */
export function operation<R extends InputRule, C = Call>(definition: Operation<R, C>): Operation<R, C> {
  return definition
}
