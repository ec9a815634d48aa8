/** A protocol says how operations, their input and their answers appear in HTTP. */
import type { DynamoError } from '../data/model/errors.ts'
import type { MemoryBudget } from './http/memory-budget.ts'
import type { HttpRequest, Reply } from './http/message.ts'
import type { Answer, Operation } from './operation.ts'
import type { JsonObject } from './shape/scalar.ts'

export type Addressed = Pick<Operation, 'name' | 'http'>

/** `operation` is undefined if the request names none that exists. */
export type Exchange = { request: HttpRequest; id: string; operation: Addressed | undefined; budget: MemoryBudget }

/** `content` is given if the protocol names the operation in the body. */
export type Router<T> = (request: HttpRequest, content?: Buffer) => T | undefined

export type Protocol = {
  /** Requests are signed for this service. It is also the prefix of their actions. */
  signingName: string
  /** Tells whether the request uses this protocol. Without it, the request must name one of its operations. */
  claims?(request: HttpRequest, path: string): boolean
  router<T extends Addressed>(operations: T[]): Router<T>
  namesOperationInBody?: boolean
  /** Answers a request that is no call at all, and is not measured. */
  decline?(exchange: Exchange, content?: Buffer): Reply | Promise<Reply> | undefined
  /** Returns the error for an operation that does not exist. */
  unknown(): DynamoError
  /** Returns undefined if the input is missing. Errors: DynamoError. */
  parse(exchange: Exchange, content: Buffer): JsonObject | undefined | Promise<JsonObject>
  /** The body is parsed before the operation and the signature are checked. */
  parsesFirst?: boolean
  /** Some uses of another account's resources are refused before any policy is consulted. */
  checksAccounts?: boolean
  /** The requests come from operators and monitors, and do not appear in metrics, traces or the request log. */
  isUnmetered?: boolean
  reply(exchange: Exchange, answer: Answer): Reply
  /** `error` is what an AWS client would get, and `cause` is what was thrown. */
  refusal(exchange: Exchange, error: DynamoError, cause: unknown): Reply
}
