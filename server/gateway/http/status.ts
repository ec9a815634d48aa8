/** The routes of a process without an API: health checks and metrics. */

import type { Context } from 'koa'
import { type App, isGetOrHead } from './message.ts'
import { hasMetricsToken } from './metrics-token.ts'

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

export type StatusOptions = {
  /** Returns whether the process can serve requests, for `GET /readyz`. */
  ready(): boolean
  /** Why the process is not ready. */
  reason?: string
  /** Returns the text for `GET /metrics`. */
  metrics(): Promise<string>
  metricsTokenFile?: string
}

export function createStatusApp({ ready, reason, metrics, metricsTokenFile }: StatusOptions): App {
  async function middleware(ctx: Context): Promise<void> {
    if (!isGetOrHead(ctx)) return
    if (ctx.path === '/healthz') ctx.body = { status: 'ok' }
    else if (ctx.path === '/readyz') {
      ctx.status = ready() ? 200 : 503
      ctx.body = { ready: ready(), reason }
    } else if (ctx.path === '/metrics') {
      if (metricsTokenFile && !(await hasMetricsToken(ctx.headers.authorization, metricsTokenFile))) ctx.throw(403)
      ctx.type = METRICS_TYPE
      ctx.body = await metrics()
    }
  }
  return { middleware }
}
