/** Gives each pod a network namespace, and connects all of them to one bridge. */
import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { bridgeAddress, type Family, familyOf, NETWORKS } from './addresses.ts'

const BRIDGE = 'pods'
/** By default a bridge takes the lowest address of its ports, so a new pod would invalidate the others' ARP caches. */
const BRIDGE_MAC = '02:00:00:00:00:01'

const ip = async (...args: string[]) => void (await promisify(execFile)('ip', args))

/** Creates the bridge, and lets this process listen on all Service addresses. */
export async function openNetwork(families: Family[]): Promise<void> {
  // `ip netns` keeps its names in /run. Only the cluster sees this mount.
  await promisify(execFile)('mount', ['-t', 'tmpfs', 'none', '/run'])
  await ip('link', 'add', BRIDGE, 'address', BRIDGE_MAC, 'up', 'type', 'bridge')
  for (const family of families) {
    await ip(...assignment(bridgeAddress(family), BRIDGE))
    await ip('route', 'add', 'local', NETWORKS[family].services, 'dev', 'lo')
  }
  // With IPv6, a local route alone does not permit binding. The setting applies to this network namespace.
  if (families.includes('IPv6')) await writeFile('/proc/sys/net/ipv6/ip_nonlocal_bind', '1')
}

/** Returns the command prefix that enters a pod's network namespace. */
export function insideNetwork(address: string): string[] {
  return ['nsenter', `--net=/run/netns/${address}`]
}

/** Creates the network namespace of a pod, which is named after its first address. */
export async function addPod(addresses: string[]): Promise<void> {
  const name = addresses[0]!
  const end = `v${name.split(/[.:]/).slice(-2).join('-')}`
  await ip('netns', 'add', name)
  await ip('link', 'add', end, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name)
  await ip('link', 'set', end, 'master', BRIDGE, 'up')
  for (const device of ['lo', 'eth0']) await ip('-n', name, 'link', 'set', device, 'up')
  for (const address of addresses) {
    await ip('-n', name, ...assignment(address, 'eth0'))
    await ip('-n', name, 'route', 'add', 'default', 'via', bridgeAddress(familyOf(address)))
  }
}

/** Disconnects the pod without closing its connections. */
export async function removePod(address: string): Promise<void> {
  await ip('netns', 'delete', address).catch(() => {})
}

/** Without duplicate address detection, an IPv6 address is usable at once. */
function assignment(address: string, device: string): string[] {
  const family = familyOf(address)
  const flags = family === 'IPv6' ? ['nodad'] : []
  return ['address', 'add', `${address}/${NETWORKS[family].podBits}`, 'dev', device, ...flags]
}
