/** Faults that kill, empty and freeze etcd members and NATS servers. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { NatsCluster } from '../../../scripts/cluster/nats.ts'
import type { Fault } from './fault.ts'

const AWAY_MS = 4000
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
    async play({ cluster }) {
      const leaders = await logLeaders(cluster.nats!)
      const led = ({ name }: { name: string }) => leaders.filter(leader => leader === name).length
      const server = cluster.nats!.servers.reduce((most, other) => (led(other) > led(most) ? other : most))
      await server.kill()
      await sleep(AWAY_MS)
      await server.start()
      return `${server.name}, which led ${led(server)} of ${leaders.length} streams of logs`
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

/** Returns the leader of each shared stream. */
async function logLeaders(nats: NatsCluster): Promise<(string | undefined)[]> {
  return (await nats.streams()).filter(({ name }) => /-log-r\d/.test(name)).map(({ cluster }) => cluster.leader)
}
