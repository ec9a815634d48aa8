/** The deployment under test: one process, or a whole cluster. Both split their partitions during an operation. */
import { join } from 'node:path'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { spawnTavola } from '../../../scripts/harness/process.ts'
import type { Random } from '../../../scripts/harness/random.ts'

export type Deployment = {
  buckets: string
  /** Returns the endpoint of an API server, which may be down. */
  endpoint(choices: Random): string
  /** Kills processes and starts them again. Returns their names. */
  kill(choices: Random): Promise<string>
  stop(): Promise<unknown>
}

const ENVIRONMENT = { TAVOLA_SPLIT_BYTES: '300000' }
const CLUSTER_PORTS = 60

export async function oneProcess(folder: string): Promise<Deployment> {
  const start = () => spawnTavola(['--data-dir', folder, '--partitions', '2'], { env: ENVIRONMENT })
  let server = await start()
  return {
    buckets: join(folder, 'buckets'),
    endpoint: () => server.endpoint,
    async kill() {
      await server.kill('SIGKILL')
      server = await start()
      return 'the process'
    },
    stop: () => server.kill('SIGKILL'),
  }
}

export async function wholeCluster(folder: string): Promise<Deployment> {
  const port = await freePorts(CLUSTER_PORTS)
  const cluster = await TavolaCluster.prepare({ port, folder, partitions: 2, environment: ENVIRONMENT })
  await cluster.start()
  const { servers, storage, nats, endpoints } = cluster
  return {
    buckets: join(folder, 'shared', 'buckets'),
    endpoint: choices => choices.pick(endpoints),
    async kill(choices) {
      const victims = choices.pick([servers, ...[servers, storage, nats!.servers].map(all => [choices.pick(all)])])
      await Promise.all(victims.map(victim => victim.stop('SIGKILL')))
      await Promise.all(victims.map(victim => victim.start()))
      return victims.map(({ name }) => name).join(' and ')
    },
    stop: () => cluster.stop(),
  }
}
