/** Tests that need a real Kubernetes. */
import { spawnSync } from 'node:child_process'
import { helmBinaryHere, kubernetesBinariesHere } from '../../scripts/kubernetes/binaries.ts'
import { endToEndGroup, groupUnless, whyMissing } from '../helpers/skipping.ts'

/** Declares tests that need Kubernetes, and Helm if `withHelm` is set. */
export function onKubernetes(declare: () => void, { withHelm = false } = {}): void {
  const missing = whyMissing(kubernetesBinariesHere) ?? (withHelm ? whyMissing(helmBinaryHere) : undefined)
  groupUnless(missing ?? missingNamespaces(), 'the tests on Kubernetes', declare)
}

/** Declares tests that install the chart. They run only with `npm run suite -- chart`. */
export function endToEnd(declare: () => void): void {
  endToEndGroup('chart', 'the installed chart', () => onKubernetes(declare, { withHelm: true }))
}

function missingNamespaces(): string | undefined {
  const tries =
    'ip link add one type bridge && ip link add two type veth && mount -t tmpfs none /run && ip netns add three'
  const namespaces = ['--map-root-user', '--net', '--mount', '--pid', '--fork']
  const { status } = spawnSync('unshare', [...namespaces, 'sh', '-c', tries])
  return status === 0 ? undefined : 'Kubernetes needs Linux with user namespaces and bridges, util-linux and iproute2.'
}
