/** Tests which ports of the installation a pod can connect to, depending on its namespace and labels. */
import test from 'ava'
import { type Installation, NAMESPACE } from '../../chart/installation.ts'
import { runInPod } from '../../chart/script-pod.ts'
import type { Pod } from '../../kubernetes/objects.ts'

const COMPONENT = 'app.kubernetes.io/component'
const COMPONENTS = ['etcd', 'nats', 'server', 'storage']
const PUBLIC = ['etcd metrics', 'server https', 'storage status']
const INTERNAL = ['etcd client', 'nats client', 'nats monitor', 'storage rpc']
/** Dropped connections get no answer. This allows for retransmissions while the rules for a new pod are applied. */
const CONNECT_MS = 8000

export function testNetworkPolicies(platform: string, tavola: () => Installation): void {
  test.serial(`${platform}: only Tavola's pods in trusted namespaces reach etcd, NATS and storage`, async t => {
    const pods = await tavola().kubernetes.pods(NAMESPACE, `${COMPONENT} in (${COMPONENTS})`)
    const targets = pods.flatMap(targetsOf)
    const script = `
      import { once } from 'node:events'
      import { connect } from 'node:net'
      const signal = AbortSignal.timeout(${CONNECT_MS})
      const targets = ${JSON.stringify(targets)}
      const results = await Promise.allSettled(targets.map(target => once(connect(target), 'connect', { signal })))
      console.log(JSON.stringify(targets.filter((_, i) => results[i].status === 'fulfilled')))
      process.exit()`
    const assertReaches = async (id: string, component: string | undefined, names: string[]) => {
      const labels = pods.find(({ metadata }) => metadata.labels![COMPONENT] === component)?.metadata.labels
      const expected = targets.filter(({ name }) => names.includes(name))
      t.is(new Set(expected.map(({ name }) => name)).size, names.length, 'all named ports exist')
      t.deepEqual(JSON.parse(await runInPod(tavola(), id, script, { labels })), expected, id)
    }
    await Promise.all([
      ...COMPONENTS.map(component => assertReaches(`team/like-${component}`, component, PUBLIC)),
      assertReaches('trusted/unlabelled', undefined, PUBLIC),
      assertReaches('trusted/like-etcd', 'etcd', [...PUBLIC, ...INTERNAL]),
    ])
  })
}

/** Returns each declared port of a pod at each of its addresses. */
function targetsOf({ metadata, spec, status }: Pod): { name: string; host: string; port: number }[] {
  const component = metadata.labels![COMPONENT]
  const ports = spec.containers.flatMap(({ ports = [] }) => ports)
  return status!.podIPs!.flatMap(({ ip }) =>
    ports.map(({ name, containerPort }) => ({ name: `${component} ${name}`, host: ip, port: containerPort })),
  )
}
