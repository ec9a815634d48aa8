/** The steps that all routes share on the way from a result to a reply. */

import { NO_LEADER } from '../../cluster/router/leader-client.ts'
import { DynamoError, internalServerError } from '../../data/model/errors.ts'
import { NotLeading } from '../../engine/replica/errors.ts'
import { KeyUnavailable } from '../../ports/encryption/errors.ts'
import { MetadataFull, MetadataLost } from '../../ports/metadata/metadata.ts'
import type { RequestMeter } from '../../telemetry/request.ts'
import { ALLOW_ORIGIN } from './cors.ts'
import { compress, responseEncoding } from './encoding.ts'
import { SMALL_BODY_BYTES } from './limits.ts'
import type { MemoryBudget } from './memory-budget.ts'
import { ConnectionLost, type HttpRequest, type Reply } from './message.ts'

/** Records a failure and returns the error that the client gets. Errors: ConnectionLost is passed on. */
export function reportFailure(error: unknown, meter: RequestMeter): DynamoError {
  if (error instanceof ConnectionLost) {
    meter.abandoned()
    throw error
  }
  const refusal = error instanceof DynamoError ? error : internalServerError()
  // Other causes are only logged. These name the state of etcd or of the key service.
  if (error instanceof MetadataFull || error instanceof MetadataLost) refusal.message = error.message
  if (error instanceof KeyUnavailable) refusal.message = `The encryption key is unavailable: ${error.message}`
  else if (error instanceof NotLeading) refusal.message = NO_LEADER
  meter.failed(refusal, error)
  return refusal
}

/** Adds the CORS headers, charges a large body to the budget, and compresses the body if the client accepts that. */
export function finishReply(request: HttpRequest, draft: Reply, budget: MemoryBudget): Reply | Promise<Reply> {
  let reply = request.headers.origin === undefined ? draft : withHeaders(draft, ALLOW_ORIGIN)
  if (reply.body.length > SMALL_BODY_BYTES) {
    const body = typeof reply.body === 'string' ? Buffer.from(reply.body) : reply.body
    reply = { ...reply, body, onSent: budget.holdResponse(request.socket, body.length) }
  }
  const encoding = responseEncoding(request, reply.body)
  if (encoding === undefined) return reply
  return compress(reply.body, encoding).then(body => withHeaders({ ...reply, body }, ['Content-Encoding', encoding]))
}

function withHeaders(reply: Reply, headers: string[]): Reply {
  return { ...reply, headers: [...(reply.headers ?? []), ...headers] }
}
