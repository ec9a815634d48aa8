/** Faults that kill, empty and freeze etcd members and NATS servers. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Server } from '../../../scripts/cluster/process.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { poll } from '../../../server/base/retry.ts'
import type { Fault } from './fault.ts'
import { frozen } from './nodes.ts'
import type { Site } from './site.ts'

const AWAY_MS = 4000
/** A bypass collects writes for this long. Its node then stays away until another one has taken over. */
const BYPASS_MS = 700
const ELECTIONS_MS = 10_000
/** An empty NATS server has to catch up while the load continues. */
const CATCH_UP_MS = 180_000
/** The length of the etcd outage, which `--etcd-away` sets. */
export const etcdAway = { ms: 20_000 }

const SMALL = 'no request fails; stalls as long as elections take'

export const QUORUM_FAULTS: Record<string, Fault> = {
  'etcd-kill': {
    expects: SMALL,
    async play({ cluster }, random) {
      const member = random.pick(cluster.etcd.members)
      await member.kill()
      await sleep(AWAY_MS)
      await member.start()
      return member.name
    },
  },
  'etcd-empty': {
    expects: SMALL,
    async play({ cluster }, random) {
      const index = random.below(3)
      await cluster.etcd.members[index]!.kill()
      await sleep(AWAY_MS)
      return `${(await cluster.etcd.replace(index)).name}, replaced by an empty one`
    },
  },
  'etcd-away': {
    expects: 'leaders serve until their leases run out; all comes back by itself',
    async play({ cluster }) {
      for (const member of cluster.etcd.members) member.freeze()
      await sleep(etcdAway.ms)
      for (const member of cluster.etcd.members) member.resume()
      return `all members for ${etcdAway.ms / 1000} s`
    },
  },
  'nats-kill': {
    expects: SMALL,
    log: 'jetstream',
    async play(site) {
      const { server, logs } = await leaderOfMostLogs(site)
      await server.kill()
      await sleep(AWAY_MS)
      await server.start()
      return `${server.name}, which led ${logs} logs`
    },
  },
  'nats-freeze': {
    expects: 'appends that were sent again or bypassed arrive late, and none is stored twice',
    log: 'jetstream',
    async play(site) {
      const { server } = await leaderOfMostLogs(site)
      return frozen([server])
    },
  },
  'nats-away': {
    expects: 'appends time out and are sent again, and none is stored twice',
    log: 'jetstream',
    play: ({ cluster }) => frozen(cluster.nats!.servers),
  },
  'kill-bypass': {
    expects: 'a leader dies with writes that are only in its bypass, and the next one finds them',
    log: 'jetstream',
    async play(site) {
      const { server } = await leaderOfMostLogs(site)
      await server.kill()
      const node = await poll(systemClock, { pauseMs: 100, limitMs: AWAY_MS }, () => site.bypassing())
      await sleep(BYPASS_MS)
      await node?.kill()
      await server.start()
      if (!node) throw new Error('no log was bypassed')
      await sleep(ELECTIONS_MS)
      await node.start()
      return `${server.name}, and then ${node.name}`
    },
  },
  'nats-empty': {
    expects: SMALL,
    log: 'jetstream',
    async play({ cluster }, random) {
      const server = random.pick(cluster.nats!.servers)
      await server.kill()
      await cluster.nats!.wipe(server)
      await sleep(AWAY_MS)
      const begin = performance.now()
      server.launch()
      await server.serves(CATCH_UP_MS)
      return `${server.name}, which came back empty and was healthy after ${Math.round((performance.now() - begin) / 1000)} s`
    },
  },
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
