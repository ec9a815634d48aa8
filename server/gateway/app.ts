/** The routes of an API server: the DynamoDB API, Lambda's event source mappings, STS, health checks and metrics. */

import { crc32 } from 'node:zlib'
import type { Context } from 'koa'
import type { Logger } from '../base/logger.ts'
import type { AdminOptions } from '../services/admin/service.ts'
import { type ApiDeps, ApiEndpoint } from './http/api-endpoint.ts'
import { type ConsoleOptions, consoleReply } from './http/console.ts'
import { isPreflight, preflightHeaders } from './http/cors.ts'
import type { LambdaDeps } from './http/lambda.ts'
import { MemoryBudget, type MemoryLimits } from './http/memory-budget.ts'
import { type App, ConnectionLost, type HttpRequest, isGetOrHead, NOT_FOUND, type Reply } from './http/message.ts'
import { isQueryProtocol, otherServiceReply, signingNameOf } from './http/other-services.ts'
import { finishReply } from './http/reply.ts'
import { newRequestId } from './http/request-id.ts'
import type { Operation } from './operation.ts'

export type AppOptions = ApiDeps &
  LambdaDeps &
  ConsoleOptions &
  AdminOptions & {
    /** These operations answer GET, by path. Requests are signed, and the query parameters are the input. */
    pages: { [path: string]: Operation }
    logger: Logger
    memoryLimits?: Partial<MemoryLimits>
  }

const LAMBDA_PATH = /^\/(2015-03-31|2017-03-31\/tags)\//

export function createApp(options: AppOptions): App {
  const budget = new MemoryBudget(options.memoryLimits)
  const endpoint = new ApiEndpoint(options, budget)
  const pages = new Map(Object.entries(options.pages))

  async function route(request: HttpRequest, id: string): Promise<Reply> {
    const path = pathOf(request.url)
    if (request.method === 'POST' && path === '/') return endpoint.post(request, id)
    if (request.method === 'GET' && path === '/' && isQueryProtocol(request)) return endpoint.sts(request, id)
    if (request.method === 'GET' && pages.has(path)) return uncached(await endpoint.page(request, id, pages.get(path)!))
    const consoleFile = consoleReply(request, path, options)
    if (consoleFile) return consoleFile
    const reply = await restReply(request, id, path)
    return finishReply(request, request.method === 'GET' && path !== '/' ? uncached(reply) : reply, budget)
  }

  async function restReply(request: HttpRequest, id: string, path: string): Promise<Reply> {
    const reply = await otherReply(request, id, path, options)
    // The health check at `/` must not answer S3's ListBuckets.
    if (reply !== NOT_FOUND && path !== '/') return reply
    if (!LAMBDA_PATH.test(path) && signingNameOf(request) !== 'lambda') return otherServiceReply(request, id) ?? reply
    const { lambdaReply } = await import('./http/lambda.ts')
    return lambdaReply(request, id, options, budget)
  }

  return {
    api: (request, id) => endpoint.post(request, id),
    async middleware(ctx) {
      const id = newRequestId()
      const { method = '', url = '', headers, rawHeaders, socket } = ctx.req
      try {
        send(ctx, await route({ method, url, headers, rawHeaders, body: ctx.req, socket }, id), id)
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

/** Koa's own `path` throws on some malformed URLs that node:http accepts. */
function pathOf(url: string): string {
  const end = url.indexOf('?')
  const path = end < 0 ? url : url.slice(0, end)
  return path.startsWith('/') ? path : path.replace(/^https?:\/\/[^/]*/i, '') || '/'
}

function otherReply(request: HttpRequest, id: string, path: string, options: AppOptions): Reply | Promise<Reply> {
  const isPage = isGetOrHead(request) && request.headers['x-amz-target'] === undefined
  if (isPage && (path === '/metrics' || path.startsWith('/admin/')))
    return import('../services/admin/service.ts').then(({ adminReply }) => adminReply(request, id, path, options))
  if (isPage) return statusReply(path, options)
  if (!isPreflight(request)) return NOT_FOUND
  return { status: 200, type: 'text/plain', body: '', headers: preflightHeaders(request) }
}

function statusReply(path: string, options: AppOptions): Reply {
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

/** Writes the response directly, because Koa would add a charset to the type and sets headers slowly. */
function send({ res }: Context, reply: Reply, requestId: string): void {
  const { status, type, body, headers = [] } = reply
  if (reply.closes) res.shouldKeepAlive = false
  res.writeHead(status, [
    ...['Server', 'Server', 'x-amzn-RequestId', requestId, 'x-amz-crc32', String(crc32(body))],
    ...(status === 204 ? [] : ['Content-Type', type, 'Content-Length', String(Buffer.byteLength(body))]),
    ...headers,
  ])
  res.end(body, reply.onSent)
}
