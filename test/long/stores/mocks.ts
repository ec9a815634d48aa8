/** Mock servers on loopback. Every test of this folder imports this file, which refuses to run with a real network. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createHttpsServer, type ServerOptions } from 'node:https'
import type { AddressInfo } from 'node:net'
import { networkInterfaces } from 'node:os'

if (Object.keys(networkInterfaces()).join() !== 'lo')
  throw new Error('These tests need a network with only loopback. Run them with `npm run suite -- stores`.')
for (const name of Object.keys(process.env))
  if (/^(AZURE|GOOGLE|GCE|STORAGE_EMULATOR)_|_proxy$/i.test(name)) delete process.env[name]

export type Handler = (request: IncomingMessage, response: ServerResponse, body: Buffer) => unknown
export type Mock = Awaited<ReturnType<typeof startMock>>

export async function startMock(handle: Handler, tls?: ServerOptions) {
  const server = tls ? createHttpsServer(tls) : createServer()
  server.on('request', async (request, response) => handle(request, response, Buffer.concat(await request.toArray())))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  return { server, host, url: `http${tls ? 's' : ''}://${host}`, close: () => server.close().closeAllConnections() }
}

export function sendJson(response: ServerResponse, value: object, status = 200): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(value))
}

/** Points Google's default credentials, also those of child processes, at a mock of GKE's metadata server. */
export async function startGoogleMetadata() {
  const state = { tokenStatus: 200, lateProbes: 0 }
  const mock = await startMock(({ url }, response) => {
    response.setHeader('metadata-flavor', 'Google')
    if (url!.endsWith('/instance') && state.lateProbes > 0) {
      state.lateProbes -= 1
      return response.writeHead(404).end()
    }
    if (!url!.includes('/token')) return response.end('mock')
    sendJson(response, { access_token: 'from-metadata', expires_in: 3600 }, state.tokenStatus)
  })
  process.env.GCE_METADATA_HOST = mock.host
  // The chain would otherwise use the login of the developer's gcloud.
  process.env.CLOUDSDK_CONFIG = import.meta.dirname
  return { ...mock, state }
}
