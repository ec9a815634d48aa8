import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { Server } from '../../scripts/cluster/process.ts'
import { TavolaCluster } from '../../scripts/cluster/tavola.ts'
import { until } from '../../scripts/harness/wait.ts'
import { ask, type Request, SECURED, sendAll } from '../client.ts'
import { POD_ENVIRONMENT } from '../pod.ts'
import { drop, makeFolder } from '../process.ts'
import type { Contestant, Database, Job } from './contestant.ts'
import { type Dataset, HOT_ITEMS, hotStride, TABLE } from './dataset.ts'
import { fill, fillTickets, LOAD_CONNECTIONS } from './fill.ts'
import { generate, getItemBody } from './requests.ts'

export type TavolaOptions = { name: string; checkout?: string; flags?: string[]; isCluster?: boolean; isPod?: boolean }

type Processes = Pick<Database, 'pids' | 'stop'> & { port: number }
type ClusterPage = { tables: { partitions: number; led: number }[]; partitions: { name: string }[] }

const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url))
const PATIENCE_MS = 180_000
/** A cluster takes its ports from a range of this length. */
const CLUSTER_PORTS = 60
/** The table is split if the limit is this share of its size. As at the default limit, it gets three children. */
const SPLIT_SHARE = 0.9

export function tavola({ name, checkout = CHECKOUT, flags = [], isCluster = false, isPod }: TavolaOptions): Contestant {
  const main = resolve(checkout, 'bin/tavola.js')
  return {
    name: isCluster ? `${name}-cluster` : name,
    copies: isCluster ? 3 : 1,
    hasJobs: true,
    async start(folder, dataset, job) {
      // Backups go to another disk, as they would go to S3.
      const backups = await makeFolder()
      const environment = {
        TAVOLA_BACKUP_STORE: pathToFileURL(backups).href,
        ...(isPod && POD_ENVIRONMENT),
        ...(job === 'split' && { TAVOLA_SPLIT_BYTES: String(Math.round(dataset.items * dataset.bytes * SPLIT_SHARE)) }),
      }
      const { port, pids, stop } = isCluster
        ? await startCluster(main, folder, environment)
        : await startProcess([main, ...flags], folder, environment)
      await until(
        async () => (await clusterPage(port)).tables.every(({ partitions, led }) => led === partitions),
        PATIENCE_MS,
      )
      return {
        pids,
        fill: () => fill(port, dataset),
        fillTickets: () => fillTickets(port),
        readHotItems: () => readHotItems(port, dataset),
        async offer(traffic) {
          const stopTraffic = await generate({ port, dataset, isSigned: isCluster }, traffic)
          return sleep(1000, stopTraffic)
        },
        beginJob: job && (() => JOBS[job](port)),
        stop: () => stop().then(() => drop(backups)),
      }
    },
  }
}

async function startProcess(words: string[], folder: string, environment: NodeJS.ProcessEnv): Promise<Processes> {
  const port = await freePorts(1)
  const log = join(await makeFolder(), 'tavola.log')
  const server = new Server({
    name: 'Tavola',
    command: [process.execPath, ...words, `--port=${port}`, `--data-dir=${join(folder, 'tavola')}`],
    log,
    environment,
    patienceMs: PATIENCE_MS,
    ready: async () => (await fetch(`http://127.0.0.1:${port}/readyz`)).ok,
  })
  const output = () => (existsSync(log) ? readFileSync(log, 'utf8').slice(-4000) : '')
  await server.start().catch((error: Error) => {
    throw new Error(`${error.message}\n${output()}`)
  })
  return {
    port,
    pids() {
      if (server.pid === undefined) throw new Error(`Tavola has exited\n${output()}`)
      return [server.pid]
    },
    async stop() {
      await stopPatiently([server])
      for (const line of output().split('\n')) if (line.startsWith('{')) console.error(`  Tavola logged ${line}`)
    },
  }
}

/** Starts etcd, NATS, three storage nodes and an API server, with signatures and encryption, all on one volume. */
async function startCluster(main: string, folder: string, common: NodeJS.ProcessEnv): Promise<Processes> {
  const portFile = join(folder, 'port')
  // A cluster must keep the ports with which it was created.
  const port = existsSync(portFile) ? Number(readFileSync(portFile, 'utf8')) : await freePorts(CLUSTER_PORTS)
  // This mode verifies the benchmark's key and evaluates its policy, but leaves the status page open.
  const environment = { ...common, TAVOLA_AUTH: 'permissive' }
  const options = { port, folder, servers: 1, main, environment, secured: SECURED, patienceMs: PATIENCE_MS }
  const cluster = await TavolaCluster.prepare(options, console.error)
  await cluster.start()
  return {
    port,
    pids: () => cluster.processes().flatMap(({ pid }) => pid ?? []),
    async stop() {
      await stopPatiently(cluster.servers)
      await stopPatiently(cluster.storage)
      await cluster.stop()
    },
  }
}

/** `Server.stop` would kill a process whose last checkpoint takes long. */
async function stopPatiently(servers: Server[]): Promise<void> {
  for (const { pid } of servers) if (pid !== undefined) process.kill(pid, 'SIGTERM')
  await until(async () => servers.every(({ pid }) => pid === undefined), PATIENCE_MS)
}

function readHotItems(port: number, dataset: Dataset): Promise<void> {
  const readOf = (_: unknown, i: number): Request => ['GetItem', getItemBody(dataset, i * hotStride(dataset))]
  return sendAll(port, LOAD_CONNECTIONS, Array.from({ length: HOT_ITEMS }, readOf))
}

/** Starts a backup. The result tells whether it has finished. */
export async function beginBackup(port: number): Promise<() => Promise<boolean>> {
  const created = await ask(port, 'CreateBackup', { TableName: TABLE, BackupName: 'bench' })
  const { BackupArn } = JSON.parse(created.toString()).BackupDetails
  return async () => (await ask(port, 'DescribeBackup', { BackupArn })).includes('"BackupStatus":"AVAILABLE"')
}

const JOBS: Record<Job, (port: number) => Promise<() => Promise<boolean>>> = {
  backup: beginBackup,
  /** The controller starts the split by itself. The status calls its children `next` until the table adopts them. */
  async split(port) {
    await until(async () => (await clusterPage(port)).partitions.length > 1, PATIENCE_MS)
    return async () => !(await clusterPage(port)).partitions.some(({ name }) => name.includes('/next-'))
  },
}

async function clusterPage(port: number): Promise<ClusterPage> {
  const response = await fetch(`http://127.0.0.1:${port}/admin/cluster`)
  if (!response.ok) throw new Error(`/admin/cluster returned ${response.status}: ${await response.text()}`)
  return (await response.json()) as ClusterPage
}
