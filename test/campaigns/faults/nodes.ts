/** Faults that kill, stop and freeze storage nodes. */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Server } from '../../../scripts/cluster/process.ts'
import { type Diagnosed, type Fault, NODE_DOWN, type Scene, ZONE_DOWN } from './fault.ts'
import { leadStreams } from './stream-leaders.ts'

/** This is longer than a lease. */
const AWAY_MS = 5000
/** This is shorter than a lease. */
const STUCK_MS = 1200
/** Requests collect in the sockets of a frozen node for this long. */
const BACKLOG_MS = 150
/** A node that has read this much has read more than signals and heartbeats. */
const REQUEST_BYTES = 500
/** The move of etcd's leader must not add to the stall of a fault. */
export const ARRANGED_MS = 3000

const BACK = 'its partitions answer again in under 3 s'

export const NODE_FAULTS: Record<string, Fault> = {
  'kill-leader': {
    expects: BACK,
    diagnosis: NODE_DOWN,
    play: async ({ site, diagnosed }) => killed((await site.byLeaderships())[0]!, diagnosed),
  },
  'kill-follower': {
    expects: BACK,
    diagnosis: NODE_DOWN,
    play: async ({ site, diagnosed }) => killed((await site.byLeaderships()).at(-1)!, diagnosed),
  },
  'kill-children': {
    expects: 'the node stays up and replaces its additional processes',
    diagnosis: { causes: [], tolerance: /storage nodes 2/ },
    isPossible: Number(process.env.TAVOLA_PROCESSES) > 1 && process.platform === 'linux',
    async play({ site, diagnosed }) {
      const { name, pid } = (await site.byLeaderships())[0]!
      const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g)!
      for (const child of children) process.kill(Number(child), 'SIGKILL')
      await sleep(2 * AWAY_MS)
      await diagnosed()
      return `${children.length} processes of ${name}`
    },
  },
  terminate: {
    expects: 'no request fails, stalls under 200 ms',
    diagnosis: NODE_DOWN,
    play: async ({ site, diagnosed }) => terminated((await site.byLeaderships())[0]!, diagnosed),
  },
  'kill-zone': {
    expects: 'writes stall for about 10 s, until etcd and NATS have elected leaders and the leases have run out',
    diagnosis: ZONE_DOWN,
    play: scene => killZone(scene, false),
  },
  'kill-zone-together': {
    expects: 'the zone also leads all streams, and NATS takes 4 to 9 s to elect',
    diagnosis: ZONE_DOWN,
    log: 'jetstream',
    play: scene => killZone(scene, true),
  },
  'kill-stuck': {
    expects: 'a leader dies while its log stands still: what it could not log was not answered',
    diagnosis: NODE_DOWN,
    async play({ site, diagnosed }) {
      const { etcd, nats } = site.cluster
      const [node] = await site.byLeaderships()
      const log = nats?.servers ?? etcd.members
      for (const server of log) server.freeze()
      await sleep(STUCK_MS)
      await node!.kill()
      for (const server of log) server.resume()
      await Promise.all([sleep(AWAY_MS), diagnosed(node!)])
      await node!.start()
      return node!.name
    },
  },
  freeze: {
    expects: 'it answers nothing stale, appends nothing, and follows',
    diagnosis: NODE_DOWN,
    play: async ({ site, diagnosed }) => frozen([(await site.byLeaderships())[0]!], diagnosed),
  },
  'freeze-busy': {
    expects: 'the writes that a leader has read but not yet appended are refused by the log when it continues',
    diagnosis: NODE_DOWN,
    isPossible: process.platform === 'linux',
    async play({ site, diagnosed }) {
      const node = (await site.byLeaderships())[0]!
      const bytesRead = () => Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${node.pid}/io`, 'utf8'))![1])
      node.freeze()
      await sleep(BACKLOG_MS)
      const [before, end] = [bytesRead(), performance.now() + BACKLOG_MS]
      node.resume()
      // A timer would be too late: the node needs about a millisecond from reading a write to appending it.
      while (bytesRead() < before + REQUEST_BYTES && performance.now() < end);
      return frozen([node], diagnosed)
    },
  },
  standstill: {
    expects: 'the same, of a leader and a server that know nothing of what was meanwhile',
    diagnosis: NODE_DOWN,
    async play({ site, diagnosed }) {
      const [node] = await site.byLeaderships()
      const { storage, servers } = site.cluster
      return frozen([node!, servers[storage.indexOf(node!)] ?? servers[0]!], () => diagnosed(node!))
    },
  },
}

/** The zone is the worst one to lose: it leads the most partitions, and is made to lead etcd. */
async function killZone({ site, random, diagnosed }: Scene, leadsAllStreams: boolean): Promise<string> {
  const { storage: nodes, etcd, nats } = site.cluster
  await site.leadersReturned()
  const storage = (await site.byLeaderships())[0]!
  const zone = nodes.indexOf(storage)
  await etcd.leadFrom(zone)
  await sleep(ARRANGED_MS)
  if (leadsAllStreams) await leadStreams(nats!.urls, nats!.servers[zone]!.name)
  const others = [etcd.members[zone]!, nats?.servers[zone]]
  await Promise.all(others.map(server => server?.kill()))
  // The processes of a zone do not fail at the same instant.
  await sleep(random.between(0, 1500))
  await storage.kill()
  await Promise.all([sleep(AWAY_MS), diagnosed(storage, ...others.filter(server => server !== undefined))])
  await Promise.all([...others, storage].map(server => server?.start()))
  return `storage, etcd and log of zone-${zone + 1}`
}

export async function killed(node: Server, diagnosed: Diagnosed): Promise<string> {
  await node.kill()
  await Promise.all([sleep(AWAY_MS), diagnosed(node)])
  await node.start()
  return node.name
}

export async function terminated(node: Server, diagnosed: Diagnosed): Promise<string> {
  await node.stop('SIGTERM')
  await Promise.all([sleep(1000), diagnosed(node)])
  await node.start()
  return node.name
}

export async function frozen(servers: Server[], diagnosed: Diagnosed): Promise<string> {
  for (const server of servers) server.freeze()
  await Promise.all([sleep(AWAY_MS), diagnosed(...servers)])
  for (const server of servers) server.resume()
  return servers.map(({ name }) => name).join(' and ')
}
