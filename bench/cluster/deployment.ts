/** Starts a cluster of real processes with a filled table, and measures its resource use. */
import { setTimeout as sleep } from 'node:timers/promises'
import { TavolaCluster } from '../../scripts/cluster/tavola.ts'
import { ask } from '../client.ts'
import { cpuMicroseconds, drop, load, makeFolder, pinToServers } from '../process.ts'
import type { BenchTable } from '../workload.ts'

/** The time that a process may need to start on a busy machine. */
const START_MS = 120_000

export type Deployment = {
  cluster: TavolaCluster
  /** The port of the API server under load. */
  port: number
  /** The number of partitions of the table. */
  partitions: number
  /** The process ids of API servers and storage nodes. */
  pids(): number[]
  stop(): Promise<void>
}

/** Starts one API server and a table, by default with three partitions. Errors: etcd or NATS cannot be fetched. */
export async function startDeployment(
  options: { port: number; storageNodes: number; disk: string | undefined; partitions?: number; main?: string },
  table: BenchTable,
): Promise<Deployment> {
  const { port, storageNodes, disk, partitions = 3, main } = options
  const folder = await makeFolder(disk)
  const cluster = await TavolaCluster.prepare({
    port,
    folder,
    storageNodes,
    servers: 1,
    partitions,
    main,
    patienceMs: START_MS,
  })
  await cluster.start()
  pinToServers(cluster.processes().flatMap(({ pid }) => pid ?? []))
  await load({ kind: 'fill', port, table })
  const pids = () =>
    cluster.processes().flatMap(({ role, pid }) => (role === 'etcd' || role === 'nats' ? [] : (pid ?? [])))
  const stop = async () => {
    await cluster.stop()
    await drop(folder)
  }
  return { cluster, port, partitions, pids, stop }
}

/** Returns the number of entries ever appended to the cluster's logs, as counted by NATS. */
export async function appended({ cluster }: Deployment): Promise<number> {
  return (await cluster.nats!.streams()).reduce((sum, { state }) => sum + state.last_seq, 0)
}

/** Share of a core that the processes use for `seconds`. */
export async function busyShare(pids: number[], seconds: number): Promise<number> {
  const before = cpuMicroseconds(pids)
  await sleep(seconds * 1000)
  return (cpuMicroseconds(pids) - before) / 1e6 / seconds
}

/** Waits until the tables are there. */
export async function areActive(port: number, names: string[]): Promise<void> {
  for (const TableName of names)
    while (!/"TableStatus":"ACTIVE"/.test((await ask(port, 'DescribeTable', { TableName })).toString())) await sleep(50)
}
