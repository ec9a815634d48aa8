/** What the operator reports about a cluster of real processes: at its start, in its metrics, and in conditions. */
import test from 'ava'
import type { Table } from '../../../operator/resources/table.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { scrape } from '../../../scripts/harness/metrics.ts'
import { launchTavola } from '../../../scripts/harness/process.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { makeTable } from '../../api/api.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { OPERATOR_METRICS } from '../../helpers/monitored-metrics.ts'
import { tempFolder } from '../../helpers/temp.ts'
import type { Kubernetes } from '../../kubernetes/kubernetes.ts'

const NAMESPACE = 'monitored'
const TABLES = `/apis/tavola.dev/v1beta1/namespaces/${NAMESPACE}/tables`

/** The control plane must have the definitions, and no operator that watches all namespaces. */
export function testMonitoring(kubernetes: () => Kubernetes): void {
  test('the operator waits for etcd, its metrics have samples, and conditions name the cause', async t => {
    t.timeout(600_000)
    await kubernetes().kubectl(['create', 'namespace', NAMESPACE])
    const port = await freePorts(60)
    const cluster = await TavolaCluster.prepare({
      port,
      folder: await tempFolder(t),
      storageNodes: 1,
      servers: 1,
      environment: { TAVOLA_REPLICAS: '1' },
      patienceMs: 120_000,
    })
    const { servers, storage, etcd, nats, endpoints } = cluster
    t.teardown(async () => {
      for (const each of [...servers, ...storage, ...etcd.members, ...nats!.servers]) await each.kill()
    })
    const options = {
      port: port + 1,
      api: endpoints[0],
      etcd: etcd.urls,
      nats: nats!.urls,
      kubeconfig: kubernetes().kubeconfig,
      namespace: NAMESPACE,
      'watch-namespaces': NAMESPACE,
      image: 'tavola',
      // Adoption needs a pool. Its pod cannot reach this etcd, so the table stays on the node outside Kubernetes.
      'pool-nodes': 1,
    }
    const flags = Object.entries(options).map(([name, value]) => `--${name}=${value}`)
    const operator = launchTavola(flags, { command: ['operator'] })
    t.teardown(async () => void (await operator.kill('SIGKILL')))
    const url = `http://127.0.0.1:${options.port}`

    await operator.prints(/etcd cannot be reached.*This process waits/)
    t.regex(await (await fetch(`${url}/readyz`)).text(), /waits for etcd/)
    t.is((await fetch(`${url}/healthz`)).status, 200)
    await cluster.start()
    await waitForSuccess('the operator is ready', async () => (await fetch(`${url}/readyz`)).ok)

    const db = clientOf(endpoints[0]!, RETRYING)
    t.teardown(() => db.destroy())
    await makeTable(db, { name: 'orders', key: 'pk:S' })
    const conditions = async () =>
      (await kubernetes().client.list<Table>(TABLES))
        .flatMap(({ status }) => status?.conditions ?? [])
        .map(({ type, status, reason }) => `${type}=${status} ${reason}`)
    const shows = (text: string) => waitFor(text, conditions, all => all.some(each => each.startsWith(text)))
    await shows('Available=True')
    await shows('Unprotected=True AuthenticationNotRequired')
    t.regex(
      await (await fetch(`${endpoints[0]}/metrics`)).text(),
      /^tavola_problems\{reason="AuthenticationNotRequired"/m,
    )

    // A second resource for the same table is stalled, which is a sample for the alerts.
    const [{ spec }] = (await kubernetes().client.list<Table>(TABLES)) as [Table]
    const rival = { apiVersion: 'tavola.dev/v1beta1', kind: 'Table', metadata: { name: 'rival' } }
    await kubernetes().client.create(TABLES, { ...rival, spec: { ...spec, tableName: 'orders' } })
    await nats!.servers[2]!.kill()
    await shows('ClusterDegraded=True NatsServerDown')
    t.true(OPERATOR_METRICS.length > 0)
    await waitFor(
      'all metrics have samples',
      () => scrape(url),
      ({ names }) => OPERATOR_METRICS.every(name => names.has(name)),
    )
    await nats!.servers[1]!.kill()
    await shows('Available=False NatsUnavailable')
  })
}
