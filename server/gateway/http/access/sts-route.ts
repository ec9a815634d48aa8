import { errorXml, Parameters, resultXml } from '../../../services/sts/parameters.ts'
import { STS_OPERATIONS } from '../../../services/sts/sts.ts'
import type { RequestMeter } from '../../../telemetry/request.ts'
import type { Telemetry } from '../../../telemetry/telemetry.ts'
import type { Gate } from '../../request-auth.ts'
import { endsConnection, readBody } from '../body.ts'
import { Allocation, type MemoryBudget } from '../memory-budget.ts'
import { type HttpRequest, NOT_FOUND, type Reply } from '../message.ts'
import { otherServiceReply } from '../other-services.ts'
import { reportFailure } from '../reply.ts'

const TYPE = 'text/xml'

/** Errors: ConnectionLost. */
export async function stsReply(
  request: HttpRequest,
  id: string,
  { gate, telemetry, budget }: { gate: Gate; telemetry: Telemetry; budget: MemoryBudget },
): Promise<Reply> {
  const memory = new Allocation(budget)
  let meter: RequestMeter | undefined
  try {
    const { raw, content } = await readBody(request, memory)
    const parameters = new Parameters(request.url, content)
    const operation = parameters.get('Action')
    const known = STS_OPERATIONS.find(name => name === operation)
    const other = known ? undefined : otherServiceReply(request, id)
    if (other || operation === undefined) return other ?? NOT_FOUND
    meter = telemetry.begin(known, id, request.headers)
    const result = await gate.deps.sts.handle(gate.describe(request, { id, operation, body: raw }), parameters)
    meter.succeeded()
    return { status: 200, type: TYPE, body: resultXml(operation, result, id), headers: ['Cache-Control', 'no-store'] }
  } catch (error) {
    const refusal = reportFailure(error, meter ?? telemetry.begin(undefined, id, request.headers))
    return { ...errorXml(refusal, id), type: TYPE, closes: endsConnection(request, refusal) }
  } finally {
    memory.release()
  }
}
