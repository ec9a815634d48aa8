/** The deployment under test: one process, with a NATS server if it needs one, or a whole cluster. */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { binariesHere } from '../../../scripts/cluster/binaries.ts'
import { NatsCluster } from '../../../scripts/cluster/nats.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import type { Server } from '../../../scripts/cluster/process.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { type LaunchedTavola, launchTavola } from '../../../scripts/harness/process.ts'
import type { Random } from '../../../scripts/harness/random.ts'
import { type Kill, type KillPoint, REACHED } from './kill-points.ts'

export type Deployment = {
  /** The API endpoints, including those of killed processes. */
  endpoints: string[]
  nats: string[]
  /** The folder of the buckets. */
  buckets: string
  /** Kills processes, starts them again, and describes what it did. Only a single process has kill points. */
  kill(kill: Kill, choices: Random): Promise<string>
  /** Kills a NATS server, and starts it again. */
  killNats(choices: Random): Promise<void>
  /** Stops the processes with SIGTERM. It throws if a single process does not end with the code 0. */
  endInOrder(): Promise<void>
  killAll(): Promise<void>
}

/** Partitions split at this size, which most workloads exceed. */
export const SPLIT_BYTES = 300_000

const MAIN = join(import.meta.dirname, 'main.ts')
const CLUSTER_PORTS = 60
/** A process that has not reached its kill point within this time is killed wherever it is. */
const POINT_MS = 2500
const MAX_DOWN_MS = 2000

export async function oneProcess(folder: string, hasNats: boolean): Promise<Deployment> {
  const port = await freePorts(5)
  const nats = hasNats
    ? new NatsCluster({ binary: binariesHere().nats, folder: join(folder, 'nats'), port: port + 1, servers: 1 })
    : undefined
  await nats?.start()
  const [data, pointFile] = [join(folder, 'data'), join(folder, 'kill-point.json')]
  const flags = { port, 'data-dir': data, partitions: 3, 'split-bytes': SPLIT_BYTES }
  const publishing = nats && { nats: nats.urls.join(), 'changes-replicas': 1 }
  const command = Object.entries({ ...flags, ...publishing }).map(([flag, value]) => `--${flag}=${value}`)
  const launch = (): LaunchedTavola => launchTavola([], { main: MAIN, command, env: { KILL_POINT: pointFile } })
  let tavola = launch()

  /** Gives the process time to reach its kill point, if it has one, and says where it has ended. */
  const end = async (point?: KillPoint): Promise<string> => {
    if (point)
      await Promise.race([
        tavola.exit,
        tavola.ready.then(
          () => sleep(POINT_MS),
          () => tavola.exit,
        ),
      ])
    const { signal } = await tavola.kill('SIGKILL')
    await writeFile(join(folder, 'tavola.log'), tavola.stderr(), { flag: 'a' })
    if (signal !== 'SIGKILL') throw new Error(`The process has ended by itself: ${tavola.stderr()}`)
    await rm(pointFile, { force: true })
    return point && tavola.stderr().includes(REACHED) ? `at "${point.kind} ${point.time}"` : 'at once'
  }

  await tavola.ready
  return {
    endpoints: [`http://127.0.0.1:${port}`],
    nats: nats?.urls ?? [],
    buckets: join(data, 'buckets'),
    async kill({ point, inRecovery }) {
      if (point) {
        await writeFile(pointFile, JSON.stringify(point))
        tavola.child.kill('SIGUSR2')
      }
      let what = `the process was killed ${await end(point)}`
      if (inRecovery) {
        await writeFile(pointFile, JSON.stringify(inRecovery))
        tavola = launch()
        what += `, and after its start ${await end(inRecovery)}`
      }
      tavola = launch()
      await tavola.ready
      return what
    },
    killNats: choices => restart(nats!.servers, choices),
    async endInOrder() {
      const { code } = await tavola.kill('SIGTERM')
      if (code !== 0) throw new Error(`The last process has ended with ${code}: ${tavola.stderr()}`)
    },
    async killAll() {
      await Promise.all([tavola.kill('SIGKILL'), nats?.stop('SIGKILL')])
      await writeFile(join(folder, 'tavola.log'), tavola.stderr(), { flag: 'a' })
    },
  }
}

export async function wholeCluster(folder: string): Promise<Deployment> {
  const port = await freePorts(CLUSTER_PORTS)
  const environment = { TAVOLA_SPLIT_BYTES: `${SPLIT_BYTES}` }
  const cluster = await TavolaCluster.prepare({ port, folder, partitions: 2, environment })
  await cluster.start()
  const { servers, storage, etcd, endpoints } = cluster
  const nats = cluster.nats!
  return {
    endpoints,
    nats: nats.urls,
    buckets: join(folder, 'shared', 'buckets'),
    async kill(_, choices) {
      const victims = choices.pick([servers, ...[servers, storage, nats.servers].map(all => [choices.pick(all)])])
      await restart(victims, choices)
      return `the campaign killed ${victims.map(({ name }) => name).join(' and ')}`
    },
    killNats: choices => restart([choices.pick(nats.servers)], choices),
    endInOrder: () => cluster.stop(),
    async killAll() {
      await Promise.all([...servers, ...storage, ...nats.servers, ...etcd.members].map(server => server.kill()))
    },
  }
}

async function restart(victims: Server[], choices: Random): Promise<void> {
  await Promise.all(victims.map(victim => victim.kill()))
  await sleep(choices.between(0, MAX_DOWN_MS))
  await Promise.all(victims.map(victim => victim.start()))
}
