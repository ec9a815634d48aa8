/** Tests that the whole operator learns the time from the `Date` headers of real HTTP responses. */
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { KubeClient } from '../../../operator/kube/client.ts'
import { connect } from '../../../operator/kube/connection.ts'
import { startOperator } from '../../../operator/operator.ts'
import { ClockCheck } from '../../../operator/reconcilers/clock-check.ts'
import { SCHEDULED_BACKUPS, type ScheduledBackup } from '../../../operator/resources/backup.ts'
import { conditionOf } from '../../../operator/specs/conditions.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { ApiServer } from './apiserver.ts'
import { STORAGE } from './tables.ts'
import { connectionTo, serve } from './transport.ts'

const DAY_MS = 86_400_000

/** Returns the URL of a new server. */
async function listen(t: ExecutionContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Serves the fake Kubernetes, and returns the path of its kubeconfig. */
async function serveKubernetes(t: ExecutionContext, kubernetes: ApiServer): Promise<string> {
  const server = await listen(t, (request, response) => serve(kubernetes, request, response))
  const folder = await makeTempFolder()
  t.teardown(() => folder.remove())
  const file = join(folder.path, 'kubeconfig')
  const clusters = [{ name: 'c', cluster: { server, 'insecure-skip-tls-verify': true } }]
  const contexts = [{ name: 'c', context: { cluster: 'c' } }]
  await writeFile(file, JSON.stringify({ clusters, contexts, 'current-context': 'c' }))
  return file
}

test('the operator compares its clock with Kubernetes and with the refusals of an API server', async t => {
  const kubernetes = new ApiServer()
  const schedule = { metadata: { namespace: 'shop', name: 'nightly' }, spec: { table: 'orders', schedule: '@daily' } }
  await new KubeClient(connectionTo(kubernetes)).create(SCHEDULED_BACKUPS, schedule as ScheduledBackup)
  const kubeconfig = await serveKubernetes(t, kubernetes)
  const api = await listen(t, (_, response) => response.writeHead(400).end('{"__type":"InvalidSignatureException"}'))
  const listener = { host: '127.0.0.1', port: 0 }
  const pool = { storage: STORAGE, poolNodes: 0, poolSize: '1Gi' }
  const operator = await startOperator(
    { ...listener, ...pool, api, kubeconfig, region: 'us-east-1', namespace: 'tavola', logger: silent, resyncMs: 200 },
    {
      metadata: new LocalMetadata(':memory:', systemRandom),
      clock: { ...systemClock, now: () => Date.now() + DAY_MS },
      lost: () => t.fail('The operator lost its lease.'),
    },
  )
  t.teardown(() => operator.close())
  const stalled = await waitFor(
    'both sources are named',
    async () => conditionOf(kubernetes.get('scheduledbackups', 'shop/nightly')!, 'Stalled'),
    condition => /Kubernetes.*Tavola/.test(condition?.message ?? ''),
  )
  t.like(stalled, { status: 'True', reason: 'OperatorClockSkew' })
})

test('requests to Kubernetes have their own sockets even without TLS, so they never follow HTTPS_PROXY', async t => {
  const connection = await connect(await serveKubernetes(t, new ApiServer()))
  const send: typeof connection.send = request =>
    connection.send(request).finally(() => t.is(request.getDispatcher()?.constructor.name, 'Agent'))
  await new KubeClient({ ...connection, send }).list(SCHEDULED_BACKUPS)
})

test('a missing or invalid Date header changes nothing, and five minutes are tolerated', t => {
  const clock = new ManualClock()
  const check = new ClockCheck(clock, silent)
  const isSkewedAfter = (date: string | undefined) => {
    check.hear('Kubernetes', date)
    return check.read().skew !== undefined
  }
  const earlier = (seconds: number) => new Date(clock.now() - seconds * 1000).toUTCString()
  const dates = [undefined, 'soon', earlier(301), undefined, 'soon', earlier(300)]
  t.deepEqual(dates.map(isSkewedAfter), [false, false, true, true, true, false])
})
