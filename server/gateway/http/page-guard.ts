/**
 * Keeps foreign web pages away from a server that does not require a key. Such a server trusts whoever can reach it, and
 * a browser on the same machine or network lets every page reach it. A page has two ways:
 *
 * - It calls the server's address. The browser then names the page in `Origin`.
 * - It points its own name at 127.0.0.1, which is called DNS rebinding. The browser then sends that name as `Host`.
 */
import type { IncomingHttpHeaders } from 'node:http'
import { isIP } from 'node:net'
import { type Logger, silent } from '../../base/logger.ts'
import { service } from '../../data/model/errors.ts'
import { type AuthSettings, authMode } from '../access/auth-mode.ts'
import { sendReply } from './koa-reply.ts'
import type { App, Reply } from './message.ts'
import { newRequestId } from './request-id.ts'

/** `host` is the address on which the server listens. `cors` and `allowedHosts` are normalized as in a URL. */
export type PageGuardOptions = AuthSettings & {
  host?: string
  cors?: string[]
  allowedHosts?: string[]
  logger?: Logger
}

/** Containers reach their machine under names such as host.docker.internal. No public DNS serves `.internal`. */
const CONTAINER_HOST = /^(host|gateway)\.[\w-]+\.internal$/

export function isLoopback(name: string): boolean {
  return /^(127(\.\d+){3}|::1|\[::1\]|(.+\.)?localhost\.?)$/i.test(name)
}

/** Returns an application that refuses the requests of foreign pages before it does anything for them. */
export function guardedFromPages(app: App, options: PageGuardOptions): App {
  if (authMode(options) === 'required') return app
  const { host: address = '', cors = [], allowedHosts = [], logger = silent } = options
  // Clients may know a server on another address by any name.
  const checksHost = isLoopback(address)
  /** Nearly all requests name the same host, so they cost one comparison. */
  let lastHost: string | undefined
  let hasWarned = false

  function problemOf(headers: IncomingHttpHeaders): string | undefined {
    const { host, origin } = headers
    if (checksHost && host && host !== lastHost) {
      const name = URL.parse(`http://${host}`)?.hostname ?? host
      const isAddress = name.startsWith('[') || isIP(name) !== 0
      if (!isAddress && !isLoopback(name) && !CONTAINER_HOST.test(name) && !allowedHosts.includes(name))
        return `does not answer under the name ${name}. Use localhost, or start it with --allowed-hosts ${name}.`
      lastHost = host
    }
    if (origin === undefined || cors.includes(origin) || isOwnPage(origin, headers)) return undefined
    const advice = URL.canParse(origin) ? `start it with --cors ${origin}` : 'serve the page from localhost'
    return `does not serve pages from ${origin}. If the page is yours, ${advice}.`
  }

  function refusalOf(headers: IncomingHttpHeaders): Reply | undefined {
    const problem = problemOf(headers)
    if (problem === undefined) return undefined
    const error = service('AccessDeniedException', `Without required authentication, this server ${problem}`)
    // A browser hides the answer from the page's developer. One line is enough, because any page can cause more.
    if (!hasWarned) logger.warn({}, `A request was refused. ${error.message}`)
    hasWarned = true
    return { status: 403, type: 'application/x-amz-json-1.0', body: error.toBody(), closes: true }
  }

  const { api, middleware } = app
  return {
    ...app,
    api:
      api &&
      ((request, id) => {
        const refusal = refusalOf(request.headers)
        return refusal ? Promise.resolve(refusal) : api(request, id)
      }),
    middleware(ctx, next) {
      const refusal = refusalOf(ctx.headers)
      if (!refusal) return middleware(ctx, next)
      sendReply(ctx, refusal, newRequestId(), app.now?.() ?? Date.now())
      ctx.respond = false
    },
  }
}

/** A proxy may have changed `Host`, but a page cannot set `Sec-Fetch-Site`. */
function isOwnPage(origin: string, { host, 'sec-fetch-site': site }: IncomingHttpHeaders): boolean {
  const page = URL.parse(origin)
  if (!page) return false
  return (
    isLoopback(page.hostname) || site === 'same-origin' || page.host === URL.parse(`${page.protocol}//${host}`)?.host
  )
}
