/** Faults that kill, stop and freeze storage nodes. */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Server } from '../../../scripts/cluster/process.ts'
import type { Random } from '../random.ts'
import type { Fault } from './fault.ts'
import type { Site } from './site.ts'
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
  'kill-leader': { expects: BACK, play: async site => killed((await site.byLeaderships())[0]!) },
  'kill-follower': { expects: BACK, play: async site => killed((await site.byLeaderships()).at(-1)!) },
  'kill-children': {
    expects: 'the node stays up and replaces its additional processes',
    isPossible: Number(process.env.TAVOLA_PROCESSES) > 1 && process.platform === 'linux',
    async play(site) {
      const { name, pid } = (await site.byLeaderships())[0]!
      const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g)!
      for (const child of children) process.kill(Number(child), 'SIGKILL')
      await sleep(2 * AWAY_MS)
      return `${children.length} processes of ${name}`
    },
  },
  terminate: {
    expects: 'no request fails, stalls under 200 ms',
    play: async site => terminated((await site.byLeaderships())[0]!),
  },
  'kill-zone': {
    expects: 'writes stall for under 4 s: etcd elects a leader, and the leases then run out',
    play: (site, random) => killZone(site, random, false),
  },
  'kill-zone-together': {
    expects: 'the zone also leads the streams of its partitions, and NATS takes 4 to 9 s to elect',
    log: 'jetstream',
    play: (site, random) => killZone(site, random, true),
  },
  'kill-stuck': {
    expects: 'a leader dies while its log stands still: what it could not log was not answered',
    async play(site) {
      const { etcd, nats } = site.cluster
      const [node] = await site.byLeaderships()
      const log = nats?.servers ?? etcd.members
      for (const server of log) server.freeze()
      await sleep(STUCK_MS)
      await node!.kill()
      for (const server of log) server.resume()
      await sleep(AWAY_MS)
      await node!.start()
      return node!.name
    },
  },
  freeze: {
    expects: 'it answers nothing stale, appends nothing, and follows',
    play: async site => frozen([(await site.byLeaderships())[0]!]),
  },
  'freeze-busy': {
    expects: 'the writes that a leader has read but not yet appended are refused by the log when it continues',
    isPossible: process.platform === 'linux',
    async play(site) {
      const node = (await site.byLeaderships())[0]!
      const bytesRead = () => Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${node.pid}/io`, 'utf8'))![1])
      node.freeze()
      await sleep(BACKLOG_MS)
      const [before, end] = [bytesRead(), performance.now() + BACKLOG_MS]
      node.resume()
      // A timer would be too late: the node needs about a millisecond from reading a write to appending it.
      while (bytesRead() < before + REQUEST_BYTES && performance.now() < end);
      return frozen([node])
    },
  },
  standstill: {
    expects: 'the same, of a leader and a server that know nothing of what was meanwhile',
    async play(site) {
      const [node] = await site.byLeaderships()
      const { storage, servers } = site.cluster
      return frozen([node!, servers[storage.indexOf(node!)] ?? servers[0]!])
    },
  },
}

/** The zone is the worst one to lose: it leads the most partitions, and is made to lead etcd. */
async function killZone(site: Site, random: Random, leadsAllStreams: boolean): Promise<string> {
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
  await sleep(AWAY_MS)
  await Promise.all([...others, storage].map(server => server?.start()))
  return `storage, etcd and log of zone-${zone + 1}`
}

export async function killed(node: Server): Promise<string> {
  await node.kill()
  await sleep(AWAY_MS)
  await node.start()
  return node.name
}

export async function terminated(node: Server): Promise<string> {
  await node.stop('SIGTERM')
  await sleep(1000)
  await node.start()
  return node.name
}

export async function frozen(servers: Server[]): Promise<string> {
  for (const server of servers) server.freeze()
  await sleep(AWAY_MS)
  for (const server of servers) server.resume()
  return servers.map(({ name }) => name).join(' and ')
}
