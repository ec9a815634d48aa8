/** Puts a fake Kubernetes API behind the library's client and informers, in the process or over HTTP. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Connection } from '../../../operator/kube/connection.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import * as builtIn from '../../../operator/kube/kinds.ts'
import { DEPLOYMENTS } from '../../../operator/reconcilers/scaling/servers.ts'
import { ACCESS_KEYS, ACCESS_ROLES } from '../../../operator/resources/access.ts'
import { BACKUPS, RESTORE_REHEARSALS, SCHEDULED_BACKUPS } from '../../../operator/resources/backup.ts'
import { TABLE_QUOTAS } from '../../../operator/resources/quota.ts'
import { STREAM_TRIGGERS } from '../../../operator/resources/stream-trigger.ts'
import { TABLES } from '../../../operator/resources/table.ts'
import { TABLE_RESTORES } from '../../../operator/resources/table-restore.ts'

export type Query = { [name: string]: string | number | boolean | undefined }

export type Request = { method: string; path: string; query?: Query; body?: unknown; contentType?: string }

export interface Transport {
  /** Returns the body of the response. Errors: KubeError, which becomes the response unless its code is 0. */
  send(request: Request): Promise<unknown>
  /** Yields the events of a watch until it ends or is aborted. */
  lines(path: string, query: Query, signal: AbortSignal): AsyncIterable<unknown>
}

const KINDS = [
  ...Object.values(builtIn).filter(kind => typeof kind === 'object'),
  ...[DEPLOYMENTS, ACCESS_KEYS, ACCESS_ROLES, BACKUPS, RESTORE_REHEARSALS, SCHEDULED_BACKUPS],
  ...[TABLE_QUOTAS, TABLE_RESTORES, STREAM_TRIGGERS, TABLES],
]
const CLUSTER_WIDE = ['Namespace', 'Node', 'CustomResourceDefinition']
const JSON_TYPE = { 'content-type': 'application/json' }

export function connectionTo(transport: Transport): Connection {
  return {
    server: 'https://kubernetes.test',
    async send(request) {
      const asked = { method: request.getHttpMethod(), contentType: request.getHeaders()['Content-Type'] }
      const { code, json } = await respond(transport, request.getUrl(), request.getBody() as string, asked)
      const body = { text: async () => json }
      return { httpStatusCode: code, headers: JSON_TYPE, body, getBodyAsAny: body.text } as never
    },
    async watch(path, query, callback, done) {
      const request = new AbortController()
      const follow = async () => {
        for await (const line of transport.lines(path, query, request.signal)) {
          const { type, object } = line as { type: string; object: unknown }
          if (!request.signal.aborted) callback(type, object)
        }
      }
      // The end of a real watch never arrives before its start has returned.
      const later = (error: unknown) => setImmediate(done, error)
      follow().then(() => later(null), later)
      return request
    },
  }
}

/** Answers one HTTP request. */
export async function serve(transport: Transport, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const url = new URL(request.url!, 'https://kubernetes.test')
  if (!url.searchParams.has('watch')) {
    const asked = { method: request.method!, contentType: request.headers['content-type'] }
    const { code, json } = await respond(transport, url.href, await text(request), asked)
    return void response.writeHead(code, JSON_TYPE).end(json)
  }
  const closed = new AbortController()
  response.once('close', () => closed.abort()).writeHead(200, JSON_TYPE)
  response.write('\n')
  try {
    for await (const line of transport.lines(url.pathname, Object.fromEntries(url.searchParams), closed.signal))
      response.write(`${JSON.stringify(line)}\n`)
  } catch (error) {
    if (!closed.signal.aborted) throw error
  }
  response.end()
}

async function respond(transport: Transport, url: string, body: string | undefined, asked: Omit<Request, 'path'>) {
  const { pathname: path, searchParams } = new URL(url)
  const [, apiVersion] = /^\/(?:api(?=\/v1$)|apis(?=\/[^/]+\/[^/]+$))\/(.*)/.exec(path) ?? []
  if (apiVersion) return { code: 200, json: JSON.stringify({ resources: resourcesOf(apiVersion) }) }
  try {
    const request = { ...asked, path, query: Object.fromEntries(searchParams), body: JSON.parse(body || 'null') }
    const answer = (await transport.send(request)) as object
    const kind = KINDS.find(kind => path.includes(`/${kind.apiVersion}/`) && path.endsWith(`/${kind.plural}`))
    const list = asked.method === 'GET' && kind && { apiVersion: kind.apiVersion, kind: `${kind.kind}List` }
    return { code: 200, json: JSON.stringify({ ...list, ...answer }) }
  } catch (error) {
    if (!(error instanceof KubeError) || error.code === 0) throw error
    const { code, reason, message } = error
    return { code, json: JSON.stringify({ kind: 'Status', code, reason, message }) }
  }
}

function resourcesOf(apiVersion: string): object[] {
  const kinds = KINDS.filter(kind => kind.apiVersion === apiVersion)
  return kinds.map(({ kind, plural }) => ({ kind, name: plural, namespaced: !CLUSTER_WIDE.includes(kind) }))
}
