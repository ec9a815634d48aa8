/** The protocol of the Application Auto Scaling API. It is loaded at its first request. */

import type { Clock } from '../../base/clock.ts'
import { DEFAULT_ACCOUNT } from '../../data/model/account.ts'
import { service } from '../../data/model/errors.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { scalingOperations } from '../../services/autoscaling/api/operations.ts'
import { scalingPermissions } from '../../services/autoscaling/api/permissions.ts'
import { TargetStore } from '../../services/autoscaling/store.ts'
import { decode } from '../shape/decode.ts'
import { parseSignature } from '../signing/signature.ts'
import type { ApiDeps } from './api-endpoint.ts'
import { endsConnection, readBody } from './body.ts'
import { parseObject } from './json.ts'
import { Allocation, type MemoryBudget } from './memory-budget.ts'
import type { HttpRequest, Reply } from './message.ts'
import { reportFailure } from './reply.ts'

export type AutoScalingDeps = { metadata: Metadata; clock: Clock }

const TYPE = 'application/x-amz-json-1.1'
/** Every valid request is smaller, and a body of this size can be parsed without delaying other requests. */
const MAX_BODY_BYTES = 256 * 1024
const OPERATIONS = new Map(scalingOperations.map(each => [`AnyScaleFrontendService.${each.name}`, each]))

/** Errors: ConnectionLost. */
export async function autoScalingReply(
  request: HttpRequest,
  id: string,
  deps: ApiDeps & AutoScalingDeps,
  budget: MemoryBudget,
): Promise<Reply> {
  const { headers, url } = request
  const operation = OPERATIONS.get(String(headers['x-amz-target']))
  const meter = deps.telemetry.begin(operation?.name, id, headers)
  const memory = new Allocation(budget)
  try {
    const sent = request.body
    const { raw, content } = Buffer.isBuffer(sent) ? { raw: sent, content: sent } : await readBody(request, memory)
    if (!operation) throw service('UnknownOperationException')
    const gate = deps.gates.active
    const caller = gate?.authenticate(request, { id, operation: operation.name, body: raw }, 'application-autoscaling')
    if (!gate) parseSignature(headers, url)
    if (content.length > MAX_BODY_BYTES) throw service('ValidationException', 'The request is larger than 256 KB')
    const input = decode(operation.input, parseObject(content))
    const { database, account, region } = await deps.call(caller?.account ?? DEFAULT_ACCOUNT, id, meter, headers.host)
    const call = {
      database,
      account,
      region,
      store: new TargetStore(deps.metadata, { account, region }),
      now: deps.clock.now(),
    }
    await gate?.guard.admit(caller!, await scalingPermissions(operation.name, input, call))
    const answer = await meter.run(operation.handle, input, call)
    meter.succeeded()
    return { status: 200, type: TYPE, body: JSON.stringify(answer) }
  } catch (error) {
    const refusal = reportFailure(error, meter)
    const code = refusal.code === 'InternalServerError' ? 'InternalServiceException' : refusal.code
    const body = JSON.stringify({ __type: code, Message: refusal.message })
    return { status: refusal.status, type: TYPE, body, closes: endsConnection(request, refusal) }
  } finally {
    memory.release()
  }
}
