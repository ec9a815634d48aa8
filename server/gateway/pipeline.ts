/**
 * The steps of every request, in DynamoDB's order: measure, read, authenticate, decode, authorize, queue, handle, reply.
 * The lean path and Koa both call it.
 */

import { silent } from '../base/logger.ts'
import type { ExplainFailure } from '../cluster/state/health/full-etcd.ts'
import { DEFAULT_ACCOUNT } from '../data/model/account.ts'
import { service } from '../data/model/errors.ts'
import { overloaded } from '../data/model/throttling.ts'
import type { DescribedInput } from '../telemetry/callers/request-text.ts'
import type { RequestMeter } from '../telemetry/request.ts'
import { Telemetry } from '../telemetry/telemetry.ts'
import { type Caller, callerName, unverifiedName } from './access/caller.ts'
import type { SpaceAdmission } from './admission/space.ts'
import { type Body, endsConnection, readBody } from './http/body.ts'
import { SMALL_BODY_BYTES } from './http/limits.ts'
import { Allocation, type MemoryBudget } from './http/memory-budget.ts'
import type { HttpRequest, Reply } from './http/message.ts'
import { otherServiceReply } from './http/other-services.ts'
import { finishReply, reportFailure } from './http/reply.ts'
import type { Answer, Authorization, Call, Permissions } from './operation.ts'
import type { Exchange, Protocol } from './protocol.ts'
import { DYNAMODB_JSON } from './protocols/aws-json.ts'
import type { RequestAuth } from './request-auth.ts'
import { type Endpoint, endpointsOf, type Route, type RouteSteps } from './routes.ts'
import type { Api, Server } from './service.ts'
import { decode } from './shape/decode.ts'
import type { JsonObject } from './shape/scalar.ts'
import { parseSignature } from './signing/signature.ts'
import { retryOnStaleCatalog } from './stale-catalog.ts'

export type PipelineDeps = RouteSteps &
  Pick<Server, 'auth' | 'telemetry'> & {
    apis: Api[]
    explainFailure?: ExplainFailure
    space?: SpaceAdmission
    isInternal?: boolean
  }

/** `auth` and `caller` are undefined while the request is served without access control. */
type Invocation = Exchange & {
  operation: Route | undefined
  protocol: Protocol
  memory: Allocation
  meter?: RequestMeter
  auth?: RequestAuth
  caller?: Caller
  /** The key ID of a request that is served without access control. */
  claimedKey?: string
}

const UNCHECKED: Authorization = { account: DEFAULT_ACCOUNT }

export class Pipeline {
  readonly #deps: PipelineDeps
  readonly #budget: MemoryBudget
  readonly #endpoints: Endpoint[]
  readonly #signingNames: Set<string>
  readonly #unmetered = new Telemetry({ find: () => undefined }, silent)

  constructor(deps: PipelineDeps, budget: MemoryBudget) {
    this.#deps = deps
    this.#budget = budget
    this.#endpoints = endpointsOf(DYNAMODB_JSON, deps.apis, deps)
    this.#signingNames = new Set(this.#endpoints.map(({ protocol }) => protocol.signingName))
  }

  /** Answers `POST /`, which belongs to DynamoDB unless another protocol claims it. Errors: ConnectionLost. */
  post(request: HttpRequest, id: string): Promise<Reply> {
    return this.answer(request, id, '/') ?? this.#serve(this.#endpoints[0]!, request, id)
  }

  /** Returns undefined if no protocol claims the request. Errors: ConnectionLost. */
  answer(request: HttpRequest, id: string, path: string): Promise<Reply> | undefined {
    for (const endpoint of this.#endpoints) {
      const { protocol, router } = endpoint
      if (protocol.claims ? protocol.claims(request, path) : router?.(request))
        return router
          ? this.#serve(endpoint, request, id)
          : endpoint.load().then(() => this.#serve(endpoint, request, id))
    }
    return undefined
  }

  /** Returns a refusal if the request is signed for a service that Tavola does not have. */
  otherService(request: HttpRequest, id: string): Reply | undefined {
    return otherServiceReply(request, id, this.#signingNames)
  }

  async #serve({ protocol, router }: Endpoint, request: HttpRequest, id: string): Promise<Reply> {
    const budget = this.#budget
    const memory = new Allocation(budget, request.headers.authorization)
    const invocation: Invocation = { request, id, budget, memory, protocol, operation: undefined, meter: undefined }
    let reply: Reply
    try {
      let body = protocol.namesOperationInBody ? await readBody(request, memory) : undefined
      const route = (invocation.operation = router!(request, body?.content))
      const declined = (!route && this.otherService(request, id)) || protocol.decline?.(invocation, body?.content)
      if (declined) return finishReply(request, await declined, budget)
      const meter = this.#meterOf(invocation)
      const sent = request.body
      body ??= Buffer.isBuffer(sent) ? { raw: sent, content: sent } : await readBody(request, memory)
      reply = protocol.reply(invocation, await meter.run(this.#dispatch, invocation, body))
      if (reply.body.length > SMALL_BODY_BYTES && !budget.makeRoomForResponse() && route!.isRead)
        throw overloaded('request-memory')
      meter.succeeded()
    } catch (cause) {
      const meter = this.#meterOf(invocation)
      const error = reportFailure(cause, meter)
      if (error.status === 500 && !protocol.isUnmetered)
        await this.#deps.explainFailure?.(error, cause, meter.tables, meter.elapsedMs)
      reply = { ...protocol.refusal(invocation, error, cause), closes: endsConnection(request, error) }
    } finally {
      memory.release()
    }
    return finishReply(request, reply, budget)
  }

  #meterOf(invocation: Invocation): RequestMeter {
    const { protocol, operation, id, request } = invocation
    const telemetry = protocol.isUnmetered ? this.#unmetered : this.#deps.telemetry
    return (invocation.meter ??= telemetry.begin(operation?.name, id, request.headers, operation?.singleAccess))
  }

  readonly #dispatch = (invocation: Invocation, body: Body): Promise<Answer> => {
    const { protocol, operation: route } = invocation
    const parsed = protocol.parsesFirst ? this.#parse(invocation, body) : undefined
    return andThen(parsed, early => {
      if (!route) throw protocol.unknown()
      return andThen(this.#authenticate(invocation, route, body), () =>
        andThen(protocol.parsesFirst ? early : this.#parse(invocation, body), json => {
          if (json === undefined) throw service('SerializationException')
          const input = typeof route.input === 'function' ? route.input(json) : decode(route.input, json)
          return andThen(this.#pause(body), () => this.#run(invocation, route, input, body))
        }),
      )
    })
  }

  #parse(invocation: Invocation, body: Body): JsonObject | undefined | Promise<JsonObject | undefined> {
    const parse = () => invocation.protocol.parse(invocation, body.content)
    const pause = this.#pause(body)
    return pause ? pause.then(parse).then(json => this.#budget.nextStep().then(() => json)) : parse()
  }

  /** Parsing, decoding and handling a large body are long steps, so other requests run between them. */
  #pause({ content }: Body): Promise<void> | undefined {
    return content.length > SMALL_BODY_BYTES ? this.#budget.nextStep() : undefined
  }

  #authenticate(invocation: Invocation, route: Route, body: Body): void | Promise<void> {
    const { active, load } = this.#deps.auth
    if (!route.isPublic && route.permissions !== 'handler') return identify(invocation, route, body, active)
    return (async () => {
      if (await route.isPublic?.(active?.access.mode ?? 'open', invocation.request)) return
      identify(invocation, route, body, await load())
    })()
  }

  /** A handler is repeated when its table has changed. The table's new tags and policy are then checked, too. */
  #run(invocation: Invocation, route: Route, input: unknown, { content }: Body): Promise<Answer> {
    const arrival = { bytes: content.length, waitedMs: invocation.request.waitedMs }
    const attempt = () =>
      andThen(this.#authorize(invocation, route, input), authorization => {
        call = this.#callOf(invocation, route, authorization)
        if (route.work) attribute(invocation, authorization, input)
        const admitting = this.#deps.space?.admit(route.name)
        return admitting ? admitting.then(() => route.handle(input, call, arrival)) : route.handle(input, call, arrival)
      })
    let call: unknown
    // Only handlers with a database can find the catalog stale.
    return retryOnStaleCatalog(table => (call as Call).database.tables.refresh(table), attempt)
  }

  #authorize(invocation: Invocation, route: Route, input: unknown): Authorization | Promise<Authorization> {
    const { auth, caller, protocol } = invocation
    const { permissions, action } = route
    if (!auth || !caller) return UNCHECKED
    const own = { account: caller.account }
    if (permissions === 'handler') return own
    const check = (needs: Permissions<unknown>) =>
      auth.checker.check(caller, resources => needs(input, resources, action), protocol.checksAccounts)
    if (typeof permissions === 'function') return check(permissions)
    return permissions.lookUp(input, this.#callOf(invocation, route, own)).then(check)
  }

  #callOf(
    { id, meter, request, caller }: Invocation,
    route: Route,
    { account, guest, refusals }: Authorization,
  ): unknown {
    const { isInternal } = this.#deps
    const { host } = request.headers
    return route.callOf({ account, guest, refusals, requestId: id, meter: meter!, host, caller, isInternal })
  }
}

/** Without access control, only the form of the signature is checked. Errors: DynamoDB's authentication errors. */
function identify(invocation: Invocation, route: Route, { raw }: Body, auth: RequestAuth | undefined): void {
  const { request, id, protocol } = invocation
  if (!auth) {
    invocation.claimedKey = parseSignature(request.headers, request.url).scope.accessKeyId
    return
  }
  const described = auth.describe(request, { id, operation: route.name, body: raw })
  invocation.auth = auth
  invocation.caller = route.isUnsigned
    ? auth.access.unverified(described)
    : auth.access.authenticate(described, protocol.signingName)
  if (!route.isUnsigned) invocation.memory.chargeTo(invocation.caller.account)
}

/** Has an operation on items counted for its caller, in the account that owns its tables. */
function attribute({ meter, caller, claimedKey }: Invocation, { account }: Authorization, input: unknown): void {
  meter!.attribute(caller ? callerName(caller, account) : unverifiedName(claimedKey), input as DescribedInput)
}

/** Continues at once if the value is ready. An `await` would cost every request a microtask. */
function andThen<T, R>(value: T | Promise<T>, next: (value: T) => R): R | Promise<Awaited<R>> {
  return value instanceof Promise ? (value.then(next) as Promise<Awaited<R>>) : next(value)
}
