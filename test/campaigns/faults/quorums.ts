/** Faults that kill, empty and freeze etcd members and NATS servers. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Server } from '../../../scripts/cluster/process.ts'
import { type Diagnosed, type Diagnosis, ETCD_MEMBER_DOWN, type Fault, NATS_SERVER_DOWN } from './fault.ts'
import { frozen } from './nodes.ts'
import type { Site } from './site.ts'

const AWAY_MS = 4000
/** An empty NATS server has to catch up while the load continues. */
const CATCH_UP_MS = 180_000
/** The length of the etcd outage, which `--etcd-away` sets. */
export const etcdAway = { ms: 20_000 }

const SMALL = 'no request fails; stalls as long as elections take'
const ELECTION = 'writes stall for about 10 s, until NATS has elected leaders'
const NO_ETCD: Diagnosis = { causes: ['EtcdUnavailable'], clientError: /^etcd has no majority/ }
const NO_NATS: Diagnosis = { causes: ['NatsUnavailable'], tolerance: /NATS 0/, clientError: /^NATS.* has no majority/ }

export const QUORUM_FAULTS: Record<string, Fault> = {
  'etcd-kill': {
    expects: SMALL,
    diagnosis: ETCD_MEMBER_DOWN,
    async play({ site: { cluster }, random, diagnosed }) {
      const member = random.pick(cluster.etcd.members)
      await member.kill()
      await Promise.all([sleep(AWAY_MS), diagnosed(member)])
      await member.start()
      return member.name
    },
  },
  'etcd-empty': {
    expects: SMALL,
    diagnosis: ETCD_MEMBER_DOWN,
    async play({ site: { cluster }, random, diagnosed }) {
      const index = random.below(3)
      await cluster.etcd.members[index]!.kill()
      await Promise.all([sleep(AWAY_MS), diagnosed(cluster.etcd.members[index]!)])
      return `${(await cluster.etcd.replace(index)).name}, replaced by an empty one`
    },
  },
  'etcd-away': {
    expects: 'leaders serve until their leases run out; all comes back by itself',
    diagnosis: NO_ETCD,
    async play({ site: { cluster }, diagnosed }) {
      for (const member of cluster.etcd.members) member.freeze()
      await Promise.all([sleep(etcdAway.ms), diagnosed()])
      for (const member of cluster.etcd.members) member.resume()
      return `all members for ${etcdAway.ms / 1000} s`
    },
  },
  'etcd-majority': {
    expects: 'requests fail with the cause, and continue when the members are back',
    diagnosis: NO_ETCD,
    play: ({ site, diagnosed }) => allKilled(site.cluster.etcd.members.slice(1), diagnosed),
  },
  'nats-kill': {
    expects: ELECTION,
    diagnosis: NATS_SERVER_DOWN,
    log: 'jetstream',
    async play({ site, diagnosed }) {
      const { server, logs } = await leaderOfMostLogs(site)
      await server.kill()
      await Promise.all([sleep(AWAY_MS), diagnosed(server)])
      await server.start()
      return `${server.name}, which led ${logs} logs`
    },
  },
  'nats-restart': {
    expects: 'a server hands its streams over when it gets SIGTERM, so no election is needed',
    diagnosis: NATS_SERVER_DOWN,
    stallLimitMs: 1000,
    log: 'jetstream',
    async play({ site, diagnosed }) {
      for (const server of site.cluster.nats!.servers) {
        await server.stop('SIGTERM')
        await diagnosed(server)
        await server.start()
      }
      return 'each server in turn'
    },
  },
  'nats-freeze': {
    expects: 'appends that were sent again arrive late, and none is stored twice',
    diagnosis: NATS_SERVER_DOWN,
    log: 'jetstream',
    async play({ site, diagnosed }) {
      const { server } = await leaderOfMostLogs(site)
      return frozen([server], diagnosed)
    },
  },
  'nats-away': {
    expects: 'appends time out and are sent again, and none is stored twice',
    diagnosis: NO_NATS,
    log: 'jetstream',
    play: ({ site, diagnosed }) => frozen(site.cluster.nats!.servers, () => diagnosed()),
  },
  'nats-majority': {
    expects: 'writes fail with the cause, and continue when the servers are back',
    diagnosis: NO_NATS,
    log: 'jetstream',
    play: ({ site, diagnosed }) => allKilled(site.cluster.nats!.servers.slice(1), diagnosed),
  },
  'members-kill': {
    expects: ELECTION,
    diagnosis: { causes: ['EtcdMemberDown', 'NatsServerDown'], tolerance: /storage nodes 2, etcd 0, NATS 0/ },
    log: 'jetstream',
    play: ({ site: { cluster }, random, diagnosed }) =>
      allKilled([random.pick(cluster.etcd.members), random.pick(cluster.nats!.servers)], diagnosed),
  },
  'nats-empty': {
    expects: ELECTION,
    diagnosis: NATS_SERVER_DOWN,
    log: 'jetstream',
    async play({ site: { cluster }, random, diagnosed }) {
      const server = random.pick(cluster.nats!.servers)
      await server.kill()
      await cluster.nats!.wipe(server)
      await Promise.all([sleep(AWAY_MS), diagnosed(server)])
      const begin = performance.now()
      server.launch()
      await server.serves(CATCH_UP_MS)
      return `${server.name}, which came back empty and was healthy after ${Math.round((performance.now() - begin) / 1000)} s`
    },
  },
}

async function allKilled(servers: Server[], diagnosed: Diagnosed): Promise<string> {
  await Promise.all(servers.map(server => server.kill()))
  await Promise.all([sleep(AWAY_MS), diagnosed(...servers)])
  await Promise.all(servers.map(server => server.start()))
  return servers.map(({ name }) => name).join(' and ')
}

async function leaderOfMostLogs(site: Site): Promise<{ server: Server; logs: number }> {
  await site.leadersReturned()
  const nats = site.cluster.nats!
  const streams = (await nats.streams()).filter(({ name }) => /-log-r\d/.test(name))
  const counts = nats.servers.map(server => {
    const led = streams.filter(({ cluster }) => cluster.leader === server.name)
    // One subject of each stream is not a log.
    return { server, logs: led.reduce((sum, { state }) => sum + state.num_subjects - 1, 0) }
  })
  return counts.reduce((most, other) => (other.logs > most.logs ? other : most))
}
