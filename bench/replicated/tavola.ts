/** Starts etcd, NATS, three storage nodes and an API server with signatures and encryption, and loads a table. */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../scripts/cluster/tavola.ts'
import { Metrics } from '../../scripts/harness/metrics.ts'
import { SECURED } from '../client.ts'
import type { Dataset } from '../disk/dataset.ts'
import { fill, fillLarge, fillTickets } from '../disk/fill.ts'
import { generate } from '../disk/requests.ts'
import { tableFilesIn } from '../disk/table-files.ts'
import { beginBackup } from '../disk/tavola.ts'
import { POD_ENVIRONMENT } from '../pod.ts'
import { drop, makeFolder } from '../process.ts'
import { issue } from './certificate.ts'
import { beginIndex, countIndexed, describedSize } from './new-index.ts'
import { Splitter } from './splitter.ts'
import type { Running } from './turn.ts'

/** With `isUnpublished`, the NATS for changes is down, so the stream's records are only stored. */
export type Setup = {
  partitions: number
  hasTls: boolean
  hasStream: boolean
  isUnpublished?: boolean
  /** The processes have the caches of a pod of 1 GiB, instead of those that the machine's memory gives them. */
  isPod?: boolean
  checkout?: string
}

const PORTS = 60
const START_MS = 180_000
const SHOWN_WARNINGS = 3

/** A `given` folder outlives the cluster. If an earlier cluster has left its table there, nothing is loaded. */
export async function startCluster(setup: Setup, dataset: Dataset, given?: string): Promise<Running> {
  const { partitions, hasTls, hasStream, isUnpublished, isPod, checkout } = setup
  const folder = given ?? (await makeFolder())
  const portFile = join(folder, 'port')
  const isLoaded = existsSync(portFile)
  const port = isLoaded ? Number(await readFile(portFile, 'utf8')) : await freePorts(PORTS)
  const [tokenFile, token] = [join(folder, 'metrics-token'), randomBytes(16).toString('hex')]
  await writeFile(tokenFile, token)
  const tls = hasTls ? issue(folder) : undefined
  const environment = {
    TAVOLA_BACKUP_STORE: pathToFileURL(join(folder, 'backups')).href,
    // A long turn would otherwise change the number of partitions.
    TAVOLA_SPLIT_RATE: '0',
    TAVOLA_METRICS_TOKEN_FILE: tokenFile,
    ...(isPod && POD_ENVIRONMENT),
    ...(isUnpublished && { TAVOLA_CHANGES_NATS: `nats://127.0.0.1:${port + PORTS - 1}` }),
  }
  const main = checkout && resolve(checkout, 'bin/tavola.js')
  const secured = { ...SECURED, httpsPort: tls && port + 1 }
  const options = { port, folder, partitions, servers: 1, main, tls, secured, environment, patienceMs: START_MS }
  const cluster = await TavolaCluster.prepare(options, console.error)
  await cluster.start()
  if (!isLoaded) await fill(port, dataset, hasStream ? 'NEW_AND_OLD_IMAGES' : undefined)
  const target = { dataset, isSigned: true, port, ...(tls && { port: port + 1, ca: await readFile(tls.ca) }) }
  const roles = Object.entries(Object.groupBy(cluster.processes(), ({ role }) => role))
  const splitter = tls ? undefined : await Splitter.open(cluster.etcd.urls)
  return {
    nats: cluster.nats!.urls,
    offer: async traffic => sleep(1000, await generate(target, traffic)),
    roles: () => Object.fromEntries(roles.map(([role, processes]) => [role, processes.map(({ pid }) => pid!)])),
    collectionSeconds: () =>
      Promise.all([...cluster.statusEndpoints, ...cluster.endpoints].map(url => collectionSecondsOf(url, token))),
    tableFiles: () => tableFilesIn(join(folder, cluster.storage[0]!.name)),
    fillTickets: () => fillTickets(port),
    fillLarge: () => fillLarge(port),
    jobs: {
      backup: () => beginBackup(port),
      split: splitter && (() => splitter.begin()),
      index: () => beginIndex(port),
    },
    indexedItems: () => countIndexed(port),
    indexSize: () => describedSize(port),
    async stop() {
      await splitter?.close()
      await showWarnings(cluster)
      await cluster.stop()
      if (!given) await drop(folder)
    },
  }
}

async function collectionSecondsOf(endpoint: string, token: string): Promise<number> {
  const response = await fetch(`${endpoint}/metrics`, { headers: { authorization: `Bearer ${token}` } })
  if (!response.ok) throw new Error(`${endpoint}/metrics returned ${response.status}`)
  const sums = new Metrics(await response.text()).samples.filter(
    ({ name }) => name === 'nodejs_gc_duration_seconds_sum',
  )
  return sums.reduce((sum, { value }) => sum + value, 0)
}

/** Prints the last warnings and errors of each Tavola process, which may explain a figure. */
async function showWarnings({ storage, servers }: TavolaCluster): Promise<void> {
  for (const { name, log } of [...storage, ...servers]) {
    const lines = (await readFile(log, 'utf8')).match(/^\{"level":[456]0,.*$/gm) ?? []
    for (const line of lines.slice(-SHOWN_WARNINGS)) console.error(`  ${name} logged ${line.slice(0, 400)}`)
  }
}
