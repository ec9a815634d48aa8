/**
 * Enforces the ingress rules of NetworkPolicies on TCP connections between pods, with nftables on the bridge. Probes
 * and connections through a cluster IP come from the node, and always pass.
 */
import { execFileSync } from 'node:child_process'
import type { Client } from '../client.ts'
import { follow } from '../follow.ts'
import type { KubeObject, Pod } from '../objects.ts'
import { familyOf } from './addresses.ts'

type Expression = { key: string; operator: 'In' | 'NotIn' | 'Exists' | 'DoesNotExist'; values?: string[] }
type Selector = { matchLabels?: Record<string, string>; matchExpressions?: Expression[] }
type Peer = { podSelector?: Selector; namespaceSelector?: Selector }
type Rule = { from?: Peer[]; ports?: { port: number }[] }
type Policy = KubeObject & { spec: { podSelector: Selector; ingress?: Rule[] } }
type Cluster = { pods: Pod[]; namespaces: KubeObject[]; policies: Policy[] }

/** The path is absolute because an npm package has a command of the same name. */
const NFT = '/usr/sbin/nft'
const SYNC_MS = 100

export async function enforcePolicies(client: Client): Promise<void> {
  const watch = async <T extends KubeObject>(path: string) => {
    const { objects } = await follow<T>(client, path, { changed: () => {} })
    return () => [...objects.values()]
  }
  const pods = await watch<Pod>('/api/v1/pods')
  const namespaces = await watch('/api/v1/namespaces')
  const policies = await watch<Policy>('/apis/networking.k8s.io/v1/networkpolicies')
  let applied = ''
  const sync = () => {
    const table = tableOf({ pods: pods(), namespaces: namespaces(), policies: policies() })
    if (table !== applied) execFileSync(NFT, [table])
    applied = table
  }
  sync()
  setInterval(sync, SYNC_MS)
}

/** Only the first packet of a connection is filtered, so replies need no connection tracking. */
function tableOf(cluster: Cluster): string {
  return `add table bridge policies
    flush table bridge policies
    table bridge policies {
      chain pods {
        type filter hook forward priority 0
        tcp flags & (syn | ack) != syn accept
        ${cluster.pods.flatMap(pod => filtersOf(pod, cluster)).join('\n')}
      }
    }`
}

/** A pod that no policy selects is open. Any other pod admits the union of its policies' rules. */
function filtersOf(pod: Pod, cluster: Cluster): string[] {
  const { namespace } = pod.metadata
  const policies = cluster.policies.filter(
    ({ metadata, spec }) => metadata.namespace === namespace && matches(spec.podSelector, pod),
  )
  if (policies.length === 0) return []
  const rules = policies.flatMap(({ spec }) => spec.ingress ?? [])
  return addressesOf(pod).flatMap(address => {
    const ip = familyOf(address) === 'IPv6' ? 'ip6' : 'ip'
    const admitted = rules.flatMap(({ from, ports }) => {
      const target = `${ip} daddr ${address} tcp dport { ${ports?.map(({ port }) => port) ?? '1-65535'} }`
      if (!from) return `${target} accept`
      const peers = from.flatMap(peer => podsOf(peer, namespace, cluster))
      const sources = peers.flatMap(addressesOf).filter(source => familyOf(source) === familyOf(address))
      return sources.length > 0 ? `${target} ${ip} saddr { ${sources} } accept` : []
    })
    return [...admitted, `${ip} daddr ${address} meta l4proto tcp drop`]
  })
}

function podsOf({ podSelector = {}, namespaceSelector }: Peer, own: string, { pods, namespaces }: Cluster): Pod[] {
  const selected = namespaceSelector && namespaces.filter(namespace => matches(namespaceSelector, namespace))
  const names = selected?.map(({ metadata }) => metadata.name) ?? [own]
  return pods.filter(pod => names.includes(pod.metadata.namespace) && matches(podSelector, pod))
}

function matches({ matchLabels = {}, matchExpressions = [] }: Selector, { metadata }: KubeObject): boolean {
  const { labels = {} } = metadata
  const holds = ({ key, operator, values }: Expression) => {
    const found = key in labels && (values?.includes(labels[key]!) ?? true)
    return found === (operator === 'In' || operator === 'Exists')
  }
  return Object.entries(matchLabels).every(([key, value]) => labels[key] === value) && matchExpressions.every(holds)
}

function addressesOf({ status }: Pod): string[] {
  return status?.podIPs?.map(({ ip }) => ip) ?? []
}
