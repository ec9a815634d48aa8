/** An operation consists of its wire name, its input shape and its handler. Each operation has its own file. */

import type { Streams } from '../cluster/router/streams.ts'
import type { Database } from '../cluster/state/database.ts'
import type { ExplainFailure } from '../cluster/state/full-etcd.ts'
import type { DynamoError } from '../data/model/errors.ts'
import type { BackupServices } from '../services/backup/services.ts'
import type { RequestMeter } from '../telemetry/request.ts'
import type { Part } from './access/permission.ts'
import type { Infer, Structure } from './shape/shape.ts'

/** A response that is already JSON text, so that stored items are spliced in without being parsed. */
export class JsonText {
  readonly text: string
  constructor(text: string) {
    this.text = text
  }
}

/** The response of a handler. Undefined members are omitted, and `undefined` as a whole produces an empty body. */
export type Answer = object | JsonText | undefined

/** The result of authorizing a request. */
export type Admission = {
  /** The handler runs in this account, which owns the request's resources. */
  account: string
  /** The caller's own account, if it uses the resources of another. */
  guest?: string
  /** The parts of the request that must not run. */
  refusals?: ReadonlyMap<Part, DynamoError>
}

/** The context of one request: its admission and the services that the handler may use. */
export type Call = Admission & {
  database: Database
  streams: Streams
  backup: BackupServices
  region: string
  requestId: string
  meter: RequestMeter
  /** The Host header of the request. */
  host?: string
  explainFailure?: ExplainFailure
}

export type Operation<S extends Structure = Structure> = {
  /** The name is the part of `X-Amz-Target` after the dot. */
  name: string
  /** Requests must be signed for this service. The default is `dynamodb`. */
  signingName?: string
  input: S
  handle(input: Infer<S>, call: Call): Answer | Promise<Answer>
}

/** Infers the handler's input type from the shape. */
export function operation<S extends Structure>(definition: Operation<S>): Operation<S> {
  return definition
}
