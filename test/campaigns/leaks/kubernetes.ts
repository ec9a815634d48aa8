/** Serves the fake Kubernetes API of the unit tests, so that a real operator process can run beside a local cluster. */
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { KubeError } from '../../../operator/kube/errors.ts'
import type { Request } from '../../../operator/kube/transport.ts'
import { type Tls, tlsOptions } from '../../../server/cluster/rpc/tls.ts'
import { kubeconfigOf } from '../../kubernetes/control-plane.ts'
import type { ApiServer } from '../../unit/operator/apiserver.ts'

/** Listens on the loopback address, and writes the file `kubeconfig`. */
export async function serveKubernetes(api: ApiServer, tls: Tls, kubeconfig: string): Promise<Server> {
  const server = createServer(tlsOptions(tls), (request, response) => answer(api, request, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  await writeFile(kubeconfig, kubeconfigOf({ url, token: 'any', ca: String(tls.ca) }))
  return server
}

async function answer(api: ApiServer, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { pathname: path, searchParams } = new URL(request.url!, 'https://127.0.0.1')
  const query = Object.fromEntries(searchParams)
  const closed = new AbortController()
  response.once('close', () => closed.abort())
  try {
    if (query.watch) {
      response.flushHeaders()
      setTimeout(() => closed.abort(), 1000 * Number(query.timeoutSeconds)).unref()
      for await (const line of api.lines(path, query, closed.signal)) response.write(`${JSON.stringify(line)}\n`)
      return
    }
    const body: unknown = JSON.parse((await text(request)) || 'null')
    const asked = { method: request.method, path, query, body, contentType: request.headers['content-type'] }
    response.end(JSON.stringify(await api.send(asked as Request)))
  } catch (error) {
    // The watch is over, or the operator has stopped.
    if (closed.signal.aborted) return void response.end()
    if (!(error instanceof KubeError)) throw error
    const { code, reason, message } = error
    response.writeHead(code).end(JSON.stringify({ kind: 'Status', code, reason, message }))
  }
}
