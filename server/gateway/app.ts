/** The routes of an API server: the operations of all services, the console and the health checks. */
import type { Logger } from '../base/logger.ts'
import { type ConsoleOptions, consoleReply } from './http/console.ts'
import { isPreflight, preflightHeaders } from './http/cors.ts'
import { sendReply } from './http/koa-reply.ts'
import { MemoryBudget, type MemoryLimits } from './http/memory-budget.ts'
import {
  type App,
  ConnectionLost,
  type HttpRequest,
  isGetOrHead,
  NOT_FOUND,
  pathOf,
  type Reply,
} from './http/message.ts'
import { finishReply } from './http/reply.ts'
import { newRequestId } from './http/request-id.ts'
import { Pipeline, type PipelineDeps } from './pipeline.ts'

export type AppOptions = PipelineDeps &
  ConsoleOptions & {
    region: string
    ready(): boolean
    now?(): number
    logger: Logger
    memoryLimits?: Partial<MemoryLimits>
  }

export function createApp(options: AppOptions): Required<App> {
  const budget = new MemoryBudget(options.memoryLimits)
  const { now = Date.now } = options
  const pipeline = new Pipeline(options, budget)

  async function route(request: HttpRequest, id: string): Promise<Reply> {
    const path = pathOf(request.url)
    if (request.method === 'POST' && path === '/') return pipeline.post(request, id)
    if (isPreflight(request))
      return finishReply(
        request,
        { status: 200, type: 'text/plain', body: '', headers: preflightHeaders(request) },
        budget,
      )
    const answer = pipeline.answer(request, id, path)
    const consoleFile = answer ? undefined : consoleReply(request, path, options)
    if (consoleFile) return consoleFile
    // The health check at `/` must not answer S3's ListBuckets.
    const other = () => (path === '/healthz' || path === '/readyz' ? undefined : pipeline.otherService(request, id))
    const reply = await (answer ?? finishReply(request, other() ?? statusReply(request, path, options), budget))
    return request.method === 'GET' && path !== '/' ? uncached(reply) : reply
  }

  return {
    api: (request, id) => pipeline.post(request, id),
    now,
    async middleware(ctx) {
      const id = newRequestId()
      const { method = '', url = '', headers, rawHeaders, socket } = ctx.req
      try {
        sendReply(ctx, await route({ method, url, headers, rawHeaders, body: ctx.req, socket }, id), id, now())
      } catch (error) {
        if (!(error instanceof ConnectionLost)) throw error
      }
      ctx.respond = false
    },
    onError: error => options.logger.debug({ err: error }, 'connection failed'),
  }
}

/** Browsers and proxies must not keep the state of the cluster, the audit log or an account's data. */
function uncached(reply: Reply): Reply {
  return { ...reply, headers: [...(reply.headers ?? []), 'Cache-Control', 'no-store'] }
}

function statusReply(request: HttpRequest, path: string, options: AppOptions): Reply {
  if (!isGetOrHead(request) || request.headers['x-amz-target'] !== undefined) return NOT_FOUND
  switch (path) {
    case '/':
      return { status: 200, type: 'text/plain', body: `healthy: dynamodb.${options.region}.amazonaws.com ` }
    case '/healthz':
      return { status: 200, type: 'application/json', body: '{"status":"ok"}' }
    case '/readyz': {
      const ready = options.ready()
      return { status: ready ? 200 : 503, type: 'application/json', body: JSON.stringify({ ready }) }
    }
    default:
      return NOT_FOUND
  }
}
