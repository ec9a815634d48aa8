/** The REST routes of Lambda's event source mappings and their tags. */

import { type DynamoError, service } from '../../data/model/errors.ts'
import { createEventSourceMapping } from '../../services/triggers/api/CreateEventSourceMapping.ts'
import { deleteEventSourceMapping } from '../../services/triggers/api/DeleteEventSourceMapping.ts'
import { getEventSourceMapping } from '../../services/triggers/api/GetEventSourceMapping.ts'
import { listEventSourceMappings } from '../../services/triggers/api/ListEventSourceMappings.ts'
import { listTags } from '../../services/triggers/api/ListTags.ts'
import type { TriggerCall, TriggerOperation } from '../../services/triggers/api/operation.ts'
import { triggerIdOf, triggerPermissions } from '../../services/triggers/api/permissions.ts'
import { tagMapping } from '../../services/triggers/api/TagResource.ts'
import { untagMapping } from '../../services/triggers/api/UntagResource.ts'
import { updateEventSourceMapping } from '../../services/triggers/api/UpdateEventSourceMapping.ts'
import type { Telemetry } from '../../telemetry/telemetry.ts'
import { DEFAULT_ACCOUNT } from '../access/records.ts'
import type { Gates } from '../request-auth.ts'
import { decode } from '../shape/decode.ts'
import type { JsonObject } from '../shape/scalar.ts'
import { parseSignature } from '../signing/signature.ts'
import { endsConnection, readBody } from './body.ts'
import { parseObjectInSteps, queryParameters } from './json.ts'
import { Allocation, type MemoryBudget } from './memory-budget.ts'
import type { HttpRequest, Reply } from './message.ts'
import { reportFailure } from './reply.ts'

/** The context that a handler gets with its input. */
export type LambdaWorld = Omit<TriggerCall, 'meter'>

export type LambdaDeps = {
  lambda(account: string): LambdaWorld | Promise<LambdaWorld>
  gates: Gates
  telemetry: Telemetry
}

const TYPE = 'application/json'
/** Lambda answers these errors with HTTP 403, where DynamoDB uses 400. */
const FORBIDDEN = /^(AccessDenied|UnrecognizedClient|InvalidSignature|ExpiredToken)Exception$/

const ONLY_MAPPINGS = 'Of the Lambda API, Tavola serves only event source mappings and their tags.'

/** The operations by path and method. A named group of a path is a member of the input. */
const ROUTES: [path: RegExp, operations: Record<string, TriggerOperation>][] = [
  [
    /^\/2015-03-31\/event-source-mappings\/{0,2}(?:\?|$)/,
    { POST: createEventSourceMapping, GET: listEventSourceMappings },
  ],
  [
    /^\/2015-03-31\/event-source-mappings\/(?<UUID>[^/?]+)\/?(?:\?|$)/,
    { GET: getEventSourceMapping, PUT: updateEventSourceMapping, DELETE: deleteEventSourceMapping },
  ],
  [/^\/2017-03-31\/tags\/(?<Resource>[^?]+)/, { GET: listTags, POST: tagMapping, DELETE: untagMapping }],
]

/** Errors: ConnectionLost. */
export async function lambdaReply(
  request: HttpRequest,
  requestId: string,
  { lambda, gates, telemetry }: LambdaDeps,
  budget: MemoryBudget,
): Promise<Reply> {
  const { method, url, headers } = request
  const [path, operations] = ROUTES.find(([path]) => path.test(url)) ?? []
  const operation = operations?.[method]
  const meter = telemetry.begin(operation?.name, requestId, headers)
  const memory = new Allocation(budget)
  try {
    const { raw, content } = await readBody(request, memory)
    if (!operation) throw service('UnknownOperationException', ONLY_MAPPINGS, 404)
    const gate = gates.active
    const caller = gate?.authenticate(request, { id: requestId, operation: operation.name, body: raw }, 'lambda')
    if (!gate) parseSignature(headers, url)
    const members = content.length === 0 ? {} : await parseObjectInSteps(content, budget)
    const input = decode(operation.input, inputOf(url, path!, members))
    const world = await lambda(caller?.account ?? DEFAULT_ACCOUNT)
    if (gate) {
      // A policy can depend on the trigger's tags, so a cache that lags must not decide.
      const id = triggerIdOf(input)
      const trigger = id === undefined ? undefined : await world.triggers.read(id)
      await gate.guard.admit(caller!, resources => triggerPermissions(operation.name, input, resources, trigger))
    }
    const answer = await meter.run(operation.handle, input, { ...world, meter })
    meter.succeeded()
    return { status: operation.status, type: TYPE, body: answer ? JSON.stringify(answer) : '' }
  } catch (error) {
    const refusal = reportFailure(error, meter)
    return { ...refusalOf(refusal), closes: endsConnection(request, refusal) }
  } finally {
    memory.release()
  }
}

/** Merges the members from the query, the body and the path. */
function inputOf(url: string, path: RegExp, members: JsonObject): JsonObject {
  const query = queryParameters(url)
  const { MaxItems } = query
  if (typeof MaxItems === 'string' && /^\d{1,9}$/.test(MaxItems)) query.MaxItems = Number(MaxItems)
  if ('tagKeys' in query) query.TagKeys = new URLSearchParams(url.slice(url.indexOf('?'))).getAll('tagKeys')
  const labels = Object.entries(path.exec(url)!.groups ?? {}).map(([name, text]) => [name, unescaped(text)])
  return { ...query, ...members, ...Object.fromEntries(labels) }
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

function refusalOf({ code, message, status }: DynamoError): Reply {
  const text = message === '' ? code : message
  const type = status >= 500 ? 'Service' : 'User'
  // Lambda's errors differ in how they spell this member, so both spellings are sent.
  const body = JSON.stringify({ Type: type, Message: text, message: text })
  return { status: FORBIDDEN.test(code) ? 403 : status, type: TYPE, body, headers: ['x-amzn-ErrorType', code] }
}
