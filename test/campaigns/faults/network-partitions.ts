/** Network partitions between zones. Clients still reach every zone; an isolated one must refuse their requests. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Fault } from './fault.ts'
import type { Network } from './network.ts'
import { ARRANGED_MS } from './nodes.ts'
import type { Site } from './site.ts'

const CUT_MS = 20_000
const REFUSED = 'the others go on; what is asked in it is refused, never wrong'

export const WIRE_FAULTS: Record<string, Fault> = {
  'zone-cut': {
    expects: REFUSED,
    boxed: true,
    play: site => cut(site, 'from all others', (network, zone) => network.isolate(zone)),
  },
  'zone-dark': {
    expects: 'as with kill-zone, although no connection is reset',
    boxed: true,
    async play(site) {
      const { storage, etcd, nats } = site.cluster
      const zone = await busiestZone(site)
      await etcd.leadFrom(zone)
      await sleep(ARRANGED_MS)
      const processes = [etcd.members[zone]!, nats?.servers[zone], storage[zone]!]
      site.network!.isolate(zone)
      await Promise.all(processes.map(server => server?.kill()))
      await sleep(CUT_MS / 2)
      site.network!.heal()
      await Promise.all(processes.map(server => server?.start()))
      return `zone-${zone + 1} (without power)`
    },
  },
  'zone-mute': {
    expects: REFUSED,
    boxed: true,
    play: site =>
      cut(site, 'hears, and is not heard', (network, zone) => {
        for (const other of network.zones.keys()) if (other !== zone) network.cut(zone, other)
      }),
  },
  'zone-deaf': {
    expects: REFUSED,
    boxed: true,
    play: site =>
      cut(site, 'is heard, and hears nothing', (network, zone) => {
        for (const other of network.zones.keys()) if (other !== zone) network.cut(other, zone)
      }),
  },
  'zones-apart': {
    expects: 'both see the third zone: all goes on, or is refused',
    boxed: true,
    play: site =>
      cut(site, 'and the next one', (network, zone) => {
        const other = (zone + 1) % network.zones.length
        network.cut(zone, other)
        network.cut(other, zone)
      }),
  },
}

/** Returns the zone that has a server and the most leaders. */
async function busiestZone(site: Site): Promise<number> {
  const { storage, servers } = site.cluster
  await site.leadersReturned()
  const zones = (await site.byLeaderships()).map(node => storage.indexOf(node))
  return zones.find(zone => zone < servers.length)!
}

async function cut(site: Site, how: string, cut: (network: Network, zone: number) => void): Promise<string> {
  const zone = await busiestZone(site)
  cut(site.network!, zone)
  await sleep(CUT_MS)
  site.network!.heal()
  return `zone-${zone + 1} (${how})`
}
