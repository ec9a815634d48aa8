/** A minimal Kubernetes API for the chart's lookup of existing operators. */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

const RBAC = 'rbac.authorization.k8s.io/v1'
const KINDS = ['ClusterRole', 'ClusterRoleBinding']
const CORE = ['PersistentVolumeClaim', 'Service', 'ConfigMap'].map(kind => ({ name: `${kind.toLowerCase()}s`, kind }))

/** Serves the cluster-wide role and binding of an operator with this name. */
export async function startClusterRoles(name: string): Promise<{ url: string; close(): void }> {
  const [role, binding] = KINDS.map(kind => ({
    ...{ apiVersion: RBAC, kind },
    metadata: { name, labels: { 'app.kubernetes.io/name': 'tavola' } },
  }))
  const version = { groupVersion: RBAC, version: 'v1' }
  const resources = KINDS.map(kind => ({ name: `${kind.toLowerCase()}s`, kind, namespaced: false, verbs: ['list'] }))
  const answers: Record<string, object> = {
    '/version': { major: '1', minor: '36', gitVersion: 'v1.36.0' },
    '/api': { kind: 'APIVersions', versions: [] },
    '/api/v1': { kind: 'APIResourceList', groupVersion: 'v1', resources: CORE },
    '/apis': { kind: 'APIGroupList', groups: [{ name: RBAC.split('/')[0], versions: [version] }] },
    // The chart looks for the installed version, and for added sets of NATS servers.
    '/apis/apps/v1': {
      kind: 'APIResourceList',
      groupVersion: 'apps/v1',
      resources: ['StatefulSet', 'Deployment'].map(kind => ({
        name: `${kind.toLowerCase()}s`,
        kind,
        namespaced: true,
      })),
    },
    [`/apis/${RBAC}`]: { kind: 'APIResourceList', groupVersion: RBAC, resources },
    [`/apis/${RBAC}/clusterroles`]: { apiVersion: RBAC, kind: 'ClusterRoleList', metadata: {}, items: [role] },
    [`/apis/${RBAC}/clusterrolebindings/${name}`]: binding!,
  }
  const server = createServer(({ url }, response) => {
    const answer = answers[url!.split('?')[0]!]
    response.writeHead(answer ? 200 : 404, { 'Content-Type': 'application/json' })
    response.end(JSON.stringify(answer ?? { kind: 'Status', status: 'Failure', reason: 'NotFound', code: 404 }))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => void server.close() }
}
