/** Answers DynamoDB API requests, with the checks in DynamoDB's order. The lean path and Koa both call it. */

import type { ExplainFailure } from '../../cluster/state/full-etcd.ts'
import { DynamoError, service } from '../../data/model/errors.ts'
import { overloaded } from '../../data/model/throttling.ts'
import { knowingTables } from '../../services/dynamodb/tables/find.ts'
import type { RequestMeter } from '../../telemetry/request.ts'
import type { Telemetry } from '../../telemetry/telemetry.ts'
import { DEFAULT_ACCOUNT } from '../access/records.ts'
import { type Admission, type Answer, type Call, JsonText, type Operation } from '../operation.ts'
import type { Gates } from '../request-auth.ts'
import { decode } from '../shape/decode.ts'
import type { JsonObject } from '../shape/scalar.ts'
import { parseSignature } from '../signing/signature.ts'
import type { AutoScalingDeps } from './autoscaling.ts'
import { type Body, endsConnection, hasBody, readBody, receiveBody } from './body.ts'
import { parseObject, parseObjectInSteps, queryParameters } from './json.ts'
import { SMALL_BODY_BYTES } from './limits.ts'
import { Allocation, type MemoryBudget } from './memory-budget.ts'
import { type HttpRequest, NOT_FOUND, type Reply } from './message.ts'
import { isQueryProtocol, otherServiceReply } from './other-services.ts'
import { finishReply, reportFailure } from './reply.ts'

export type ApiDeps = {
  operations: Operation[]
  streamsOperations: Operation[]
  /** Builds the context that an operation's handler gets with its input. */
  call(account: string, requestId: string, meter: RequestMeter, host: string | undefined): Call | Promise<Call>
  gates: Gates
  telemetry: Telemetry
  explainFailure?: ExplainFailure
  autoScaling?: AutoScalingDeps
}

/** `operation` is undefined if the request names none that exists. */
type Invocation = { id: string; operation: Operation | undefined; body: Body; meter: RequestMeter }

const DEFAULT_TYPE = 'application/x-amz-json-1.0'
const UNCHECKED: Admission = { account: DEFAULT_ACCOUNT }

/** These operations change nothing, so they can still be throttled after they have run. */
const READS = new Set(['GetItem', 'BatchGetItem', 'TransactGetItems', 'Query', 'Scan', 'GetRecords'])

export class ApiEndpoint {
  readonly #deps: ApiDeps
  readonly #budget: MemoryBudget
  /** Operations by their X-Amz-Target. */
  readonly #targets = new Map<unknown, Operation>()

  constructor(deps: ApiDeps, budget: MemoryBudget) {
    this.#deps = deps
    this.#budget = budget
    for (const each of deps.operations) this.#targets.set(`DynamoDB_20120810.${each.name}`, each)
    for (const each of deps.streamsOperations) this.#targets.set(`DynamoDBStreams_20120810.${each.name}`, each)
  }

  /** Answers `POST /`. Errors: ConnectionLost. */
  post(request: HttpRequest, id: string): Promise<Reply> {
    const type = jsonType(request)
    if (type === undefined && isQueryProtocol(request)) return this.sts(request, id)
    if (type === undefined && this.#deps.autoScaling && isAutoScaling(request)) return this.#autoScaling(request, id)
    const operation = this.#targets.get(request.headers['x-amz-target'])
    const other = operation ? undefined : otherServiceReply(request, id)
    if (other) return Promise.resolve(finishReply(request, other, this.#budget))
    if (type === undefined && hasBody(request)) return this.#refuseType(request)
    return this.#answer(request, id, operation, type)
  }

  /** Answers a GET request whose query parameters are the operation's input. Errors: ConnectionLost. */
  page(request: HttpRequest, id: string, operation: Operation): Promise<Reply> {
    return this.#answer(request, id, operation, jsonType(request))
  }

  /** Errors: ConnectionLost. */
  async sts(request: HttpRequest, id: string): Promise<Reply> {
    const { gates, telemetry } = this.#deps
    const [{ stsReply }, gate] = await Promise.all([import('./access/sts-route.ts'), gates.load()])
    return finishReply(request, await stsReply(request, id, { gate, telemetry, budget: this.#budget }), this.#budget)
  }

  async #autoScaling(request: HttpRequest, id: string): Promise<Reply> {
    const { autoScalingReply } = await import('./autoscaling.ts')
    const deps = { ...this.#deps, ...this.#deps.autoScaling! }
    return finishReply(request, await autoScalingReply(request, id, deps, this.#budget), this.#budget)
  }

  async #answer(request: HttpRequest, id: string, operation?: Operation, type = DEFAULT_TYPE): Promise<Reply> {
    const meter = this.#deps.telemetry.begin(operation?.name, id, request.headers)
    const memory = new Allocation(this.#budget)
    let reply: Reply
    try {
      const sent = request.body
      const body = Buffer.isBuffer(sent) ? { raw: sent, content: sent } : await readBody(request, memory)
      const dispatch = body.content.length > SMALL_BODY_BYTES ? this.#dispatchInSteps : this.#dispatch
      const text = textOf(await meter.run(dispatch, request, { id, operation, body, meter }))
      if (text.length > SMALL_BODY_BYTES && !this.#budget.makeRoomForResponse() && READS.has(operation!.name))
        throw overloaded('request-memory')
      meter.succeeded()
      reply = { status: 200, type, body: text }
    } catch (error) {
      const refusal = reportFailure(error, meter)
      if (refusal.status === 500) await this.#deps.explainFailure?.(refusal, error, meter.tables)
      reply = errorReply(request, refusal, type)
    } finally {
      memory.release()
    }
    return finishReply(request, reply, this.#budget)
  }

  readonly #dispatch = (request: HttpRequest, invocation: Invocation): Promise<Answer> =>
    this.#invoke(request, invocation, inputOf(request, invocation.body))

  readonly #dispatchInSteps = async (request: HttpRequest, invocation: Invocation): Promise<Answer> => {
    await this.#budget.nextStep()
    const { method, url } = request
    const json =
      method === 'GET' ? queryParameters(url) : await parseObjectInSteps(invocation.body.content, this.#budget)
    await this.#budget.nextStep()
    return this.#invoke(request, invocation, json)
  }

  #invoke(request: HttpRequest, invocation: Invocation, json: JsonObject | undefined): Promise<Answer> {
    const { id, operation, body, meter } = invocation
    if (operation === undefined) throw service('UnknownOperationException')
    const gate = this.#deps.gates.active
    const caller = gate?.authenticate(
      request,
      { id, operation: operation.name, body: body.raw },
      operation.signingName ?? 'dynamodb',
    )
    if (!gate) parseSignature(request.headers, request.url)
    if (json === undefined) throw service('SerializationException')
    const input = decode(operation.input, json)
    const admit = () => (gate ? gate.guard.admitOperation(caller!, input) : UNCHECKED)
    // Decoding and validating a large input are long steps of their own.
    const admitted = body.content.length > SMALL_BODY_BYTES ? this.#budget.nextStep().then(admit) : admit()
    return andThen(admitted, admission =>
      andThen(this.#deps.call(admission.account, id, meter, request.headers.host), call =>
        run(operation, input, call, admission, admit),
      ),
    )
  }

  /** DynamoDB checks the size of a body before its type. */
  async #refuseType(request: HttpRequest): Promise<Reply> {
    const memory = new Allocation(this.#budget)
    try {
      await receiveBody(request, memory)
      return finishReply(request, NOT_FOUND, this.#budget)
    } catch (error) {
      if (!(error instanceof DynamoError)) throw error
      return finishReply(request, errorReply(request, error, DEFAULT_TYPE), this.#budget)
    } finally {
      memory.release()
    }
  }
}

function isAutoScaling({ headers }: HttpRequest): boolean {
  return String(headers['x-amz-target']).startsWith('AnyScaleFrontendService.')
}

/** Continues at once if the value is ready. An `await` would cost every request a microtask. */
function andThen<T, R>(value: T | Promise<T>, next: (value: T) => Promise<R>): Promise<R> {
  return value instanceof Promise ? value.then(next) : next(value)
}

/** A handler is repeated when its table has changed. `admit` then checks the table's new tags and policy. */
function run(
  operation: Operation,
  input: JsonObject,
  call: Call,
  first: Admission,
  admit: () => Admission | Promise<Admission>,
): Promise<Answer> {
  let attempts = 0
  return knowingTables(call, () =>
    attempts++ === 0
      ? operation.handle(input, withAdmission(call, first))
      : andThen(admit(), async again => operation.handle(input, withAdmission(call, again))),
  )
}

function withAdmission(call: Call, { guest, refusals }: Admission): Call {
  return guest === undefined && refusals === undefined ? call : { ...call, guest, refusals }
}

/** Returns the content type without its parameters, if the API supports it. */
function jsonType({ headers }: HttpRequest): string | undefined {
  const header = headers['content-type']
  if (header === DEFAULT_TYPE) return DEFAULT_TYPE
  const type = header?.split(';', 1)[0]?.trim()
  return type === DEFAULT_TYPE || type === 'application/json' ? type : undefined
}

function inputOf({ method, url }: HttpRequest, { content }: Body): JsonObject | undefined {
  if (method === 'GET') return queryParameters(url)
  return content.length === 0 ? undefined : parseObject(content)
}

function textOf(answer: Answer): string {
  if (answer === undefined) return ''
  return answer instanceof JsonText ? answer.text : JSON.stringify(answer)
}

function errorReply(request: HttpRequest, error: DynamoError, type: string): Reply {
  return { status: error.status, type, body: error.toBody(), closes: endsConnection(request, error) }
}
