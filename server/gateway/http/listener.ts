/** Opens the HTTP port, and explains why if that fails. */

import { once } from 'node:events'
import { createServer as createNetServer, type Server } from 'node:net'
import { systemClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { type Logger, silent } from '../../base/logger.ts'
import type { App } from './message.ts'
import { guardedFromPages, type PageGuardOptions } from './page-guard.ts'
import { createServer, type HttpServer, type HttpsSettings } from './server.ts'

/** The strings are paths of PEM files. With `httpsPort`, the main port stays plain. */
export type HttpsOptions = {
  httpsCert?: string
  httpsKey?: string
  httpsClientCa?: string
  httpsPort?: number
  consolePort?: number
}

export type ListenOptions = HttpsOptions & PageGuardOptions & { host: string; port: number }

/** The kernel drops connection attempts beyond its accept queue, and clients repeat them only after a second. */
const BACKLOG = 4096

/** Errors: FatalError. */
export async function listen(app: App, options: ListenOptions): Promise<HttpServer> {
  const { host, port, httpsPort, consolePort } = options
  const server = await prepareServer(app, options)
  try {
    await bind(server.node, host, port, '--port')
    // A connection that cannot be accepted must not end the process.
    server.node.on('error', error => app.onError?.(error))
    if (httpsPort !== undefined) await addPort(server, host, httpsPort, '--https-port')
    if (consolePort !== undefined) await addPort(server, host, consolePort, '--console-port')
    return server
  } catch (error) {
    await server.close(0)
    throw error
  }
}

/** Returns a server that does not listen yet. It follows renewals of its certificate. Errors: FatalError. */
export async function prepareServer(app: App, options: HttpsOptions & PageGuardOptions): Promise<HttpServer> {
  const { httpsPort, consolePort } = options
  const server = createServer(guardedFromPages(app, options), { httpsPort, consolePort })
  server.onClose = await watchCertificate(options, settings => server.setHttps(settings))
  return server
}

/** Calls `apply` now and after each renewal, if there is a certificate. Returns what stops that. Errors: FatalError. */
export async function watchCertificate(
  { httpsCert, httpsKey, httpsClientCa, httpsPort, logger = silent }: HttpsOptions & { logger?: Logger },
  apply: (settings: HttpsSettings) => void,
): Promise<(() => void) | undefined> {
  const files = [httpsCert, httpsKey, httpsClientCa].filter(file => file !== undefined)
  if (files.length === 0 && httpsPort === undefined) return undefined
  if (!httpsCert || !httpsKey) throw new FatalError('HTTPS needs both --https-cert and --https-key.')
  const { watchFiles } = await import('../access/watched-files.ts')
  return watchFiles({ clock: systemClock, logger }, files, contents => {
    // Node accepts empty files, and would trust the public authorities instead of an empty client CA.
    if (!contents.every(text => text.includes('-----END '))) throw new Error('a file is not in PEM format')
    const [cert, key, clientCa] = contents
    apply({ cert: cert!, key: key!, clientCa })
  })
}

async function addPort(server: HttpServer, host: string, port: number, flag: string): Promise<void> {
  const { node, onClose } = server
  const listener = createNetServer({ pauseOnConnect: true }, socket => node.emit('connection', socket))
  await bind(listener, host, port, flag)
  listener.on('error', error => node.emit('error', error))
  server.onClose = () => {
    listener.close()
    onClose?.()
  }
}

/** The host `::` means all addresses, also on a machine without IPv6. Errors: FatalError. */
export async function bind(listener: Server, host: string, port: number, flag: string): Promise<void> {
  try {
    await once(listener.listen({ host, port, backlog: BACKLOG }), 'listening')
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const lacksIpv6 = host === '::' && (code === 'EAFNOSUPPORT' || code === 'EADDRNOTAVAIL')
    if (lacksIpv6) return bind(listener, '0.0.0.0', port, flag)
    throw new FatalError(failure(error as Error, host, port, flag))
  }
}

/** Returns the server's URL, such as `http://127.0.0.1:8000`. */
export function endpointOf({ node, scheme }: HttpServer): string {
  const address = node.address()
  if (address === null || typeof address === 'string') throw new Error('the server listens on no port')
  const host = address.family === 'IPv6' ? `[${address.address}]` : address.address
  return `${scheme}://${host}:${address.port}`
}

function failure(error: NodeJS.ErrnoException, host: string, port: number, flag: string): string {
  if (error.code === 'EADDRINUSE') return `Port ${port} on ${host} is in use; choose another one with ${flag}.`
  if (error.code === 'EACCES')
    return `Port ${port} on ${host} needs more rights than this process has; choose another one with ${flag}.`
  return `Cannot listen on ${host} port ${port}: ${error.message}.`
}
