/** The address plan of the cluster. No route leads from these private networks to the machine's own. */
import { isIPv6 } from 'node:net'

export type Family = 'IPv4' | 'IPv6'

/** `api` and `dns` are Service addresses. `podBits` is the prefix length of the pods' network. */
export const NETWORKS = {
  IPv4: { services: '10.96.0.0/16', api: '10.96.0.1', dns: '10.96.0.10', podBits: 16 },
  IPv6: { services: 'fd00:96::/112', api: 'fd00:96::1', dns: 'fd00:96::a', podBits: 64 },
}

/** Returns an address in the pods' network. Host 1 is the node itself, and node 0 is the bridge. */
export function addressOf(family: Family, node: number, host: number): string {
  return family === 'IPv4' ? `10.244.${node}.${host}` : `fd00:244::${node}:${host}`
}

/** The pods' default route, and the endpoint of the API server. */
export function bridgeAddress(family: Family): string {
  return addressOf(family, 0, 1)
}

export function familyOf(address: string): Family {
  return isIPv6(address) ? 'IPv6' : 'IPv4'
}
