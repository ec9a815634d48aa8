/** Tests the chart on IPv6-only and dual-stack clusters. Run it with `npm run suite -- platforms`. */
import test from 'ava'
import { Installation, KEYS, NAMESPACE, RELEASE, SMALL } from '../chart/installation.ts'
import { applicationImage } from '../chart/script-pod.ts'
import { type KubernetesOptions, startKubernetes } from '../kubernetes/kubernetes.ts'
import { testGitOps } from './platforms/gitops.ts'
import { testFailover, testFamilies } from './platforms/ip-families.ts'
import { testNetworkPolicies } from './platforms/network-policies.ts'
import { ASSIGNED_USER, testOpenShiftConstraints } from './platforms/openshift.ts'

let current: Installation
const tavola = () => current

/** Declares a test that replaces the cluster. The tests after it use the new one. */
function testInstall(platform: string, options: KubernetesOptions, values: string[]): void {
  test.serial(`${platform}: the chart is installed, and a Table becomes ready`, async t => {
    await current?.kubernetes.stop()
    const images = { application: applicationImage() }
    current = new Installation(await startKubernetes({ ...options, images, networkPolicies: true }))
    const { kubectl, helm } = current.kubernetes
    for (const name of [NAMESPACE, 'team', 'trusted']) await kubectl(['create', 'namespace', name])
    await kubectl(['label', 'namespace', NAMESPACE, 'pod-security.kubernetes.io/enforce=restricted'])
    await current.helm([...SMALL, 'storage.namespaces={trusted}', ...values], ['--wait'])
    await current.rolledOut()
    await current.apply('Table', 'team/orders', KEYS)
    await current.condition('Table', 'team/orders')
    await t.notThrowsAsync(helm(['test', RELEASE, '--namespace', NAMESPACE]))
  })
}

test.after.always(() => current?.kubernetes.stop())

const values = ['omitUserIds=true', 'server.replicas=2', 'storage.processes=2']
testInstall('IPv6-only', { families: ['IPv6'], assignedUser: ASSIGNED_USER }, values)
testFamilies('IPv6-only', tavola, ['IPv6'])
testNetworkPolicies('IPv6-only', tavola)
testOpenShiftConstraints(tavola)
testFailover('IPv6-only', tavola)

testInstall('dual-stack', { families: ['IPv4', 'IPv6'] }, ['server.service.ipFamilyPolicy=PreferDualStack'])
testFamilies('dual-stack', tavola, ['IPv4', 'IPv6'])
testNetworkPolicies('dual-stack', tavola)
testGitOps(tavola)
