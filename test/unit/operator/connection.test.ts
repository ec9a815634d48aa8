/** Tests over HTTP what the operator adds to the library's client. */
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { createSecureServer, type ServerHttp2Session } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { Cache } from '../../../operator/kube/cache.ts'
import { KubeClient } from '../../../operator/kube/client.ts'
import { connect } from '../../../operator/kube/connection.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import { LEASES, NETWORK_POLICIES, PODS } from '../../../operator/kube/kinds.ts'
import { until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { issue } from '../../helpers/certificates.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { kubeconfigOf } from '../../kubernetes/control-plane.ts'
import { ApiServer } from './apiserver.ts'
import { serve } from './transport.ts'

/** Serves the fake Kubernetes with HTTP/2, as the real one does. Requests on the sockets in `dead` get no answer. */
async function start(t: ExecutionContext, deadline?: () => AbortSignal) {
  const folder = await tempFolder(t)
  const files = await issue(folder, 'api')
  const [ca, cert, key] = await Promise.all(
    [files.ca, files.certificate, files.key].map(file => readFile(file, 'utf8')),
  )
  const [kubernetes, sockets, dead] = [new ApiServer(), [] as ServerHttp2Session[], new Set<unknown>()]
  const server = createSecureServer({ cert, key }, (request, response) => {
    if (dead.has(request.stream.session)) server.emit('ignored')
    else void serve(kubernetes, request as never, response as never)
  })
  await once(server.on('session', socket => sockets.push(socket)).listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`
  await writeFile(join(folder, 'kubeconfig'), kubeconfigOf({ url, token: 'any', ca: ca! }))
  return {
    server,
    kubernetes,
    sockets,
    dead,
    client: new KubeClient(await connect(join(folder, 'kubeconfig'), { deadline })),
  }
}

test('requests share a socket', async t => {
  const { client, sockets } = await start(t)
  for (let i = 0; i < 20; i++) await client.get(LEASES, 'n', 'lease')
  t.true(sockets.length <= 2, `They used ${sockets.length} sockets.`)
})

test('a request on a dead socket ends at its deadline, and the next one takes a new socket', async t => {
  let deadline = new AbortController()
  const { server, client, sockets, dead } = await start(t, () => deadline.signal)
  server.once('ignored', () => {
    deadline.abort()
    deadline = new AbortController()
  })
  await client.get(LEASES, 'n', 'lease')
  for (const socket of sockets) dead.add(socket)
  t.like(await t.throwsAsync(client.get(LEASES, 'n', 'lease')), { code: 0, reason: 'NoAnswer' })
  server.once('ignored', () => deadline.abort())
  t.is(await client.get(LEASES, 'n', 'lease'), undefined)
})

test('objects keep their JSON form in both directions', async t => {
  const { client, kubernetes } = await start(t)
  const metadata = { namespace: 'n', name: 'policy', creationTimestamp: '2026-01-01T00:00:00Z' }
  const spec = { ingress: [{ from: [{ podSelector: { matchLabels: { app: 'own' } } }] }] }
  const manifest = { apiVersion: NETWORK_POLICIES.apiVersion, kind: NETWORK_POLICIES.kind, metadata, spec }
  const applied = await client.apply(NETWORK_POLICIES, manifest, undefined)
  const stored = kubernetes.get(NETWORK_POLICIES.plural, 'n/policy')
  t.like(stored, manifest)
  t.deepEqual([applied, ...(await client.list(NETWORK_POLICIES)).items], [stored, stored])
})

test('a refusal has the message of Kubernetes, and a kind without a definition is not found', async t => {
  const { client, kubernetes } = await start(t)
  kubernetes.before = async () => {
    throw new KubeError(403, 'Forbidden', 'no rights')
  }
  t.like(await t.throwsAsync(client.list(PODS)), { code: 403, reason: 'Forbidden', message: 'no rights' })
  t.like(await t.throwsAsync(client.list({ apiVersion: 'v1', kind: 'Other', plural: 'others' })), { code: 404 })
})

test('many quiet watches block no request, and resume after their sockets break', async t => {
  const { client, sockets } = await start(t)
  const namespaces = Array.from({ length: 40 }, (_, i) => `n${i}`)
  const cache = new Cache({ client, clock: systemClock, logger: silent }, PODS, { namespaces })
  t.teardown(() => cache.stop())
  await cache.start()
  const create = (name: string) => client.create(PODS, { metadata: { namespace: 'n39', name } } as never)
  await create('first')
  await until(() => cache.get('n39/first') !== undefined)
  for (const socket of sockets) socket.destroy()
  await until(() => sockets.some(socket => !socket.destroyed))
  await create('second')
  await t.notThrowsAsync(until(() => cache.get('n39/second') !== undefined))
})
