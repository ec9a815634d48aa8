/** `npm run cluster`: a whole cluster on this machine, until Ctrl-C. */

import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { Command, Option } from 'commander'
import type { Server } from './process.ts'
import { MAIN, MAX_NATS_PER_ZONE, type ProcessRecord, TavolaCluster } from './tavola.ts'

/** Under npm, one Ctrl-C is delivered twice. */
const SAME_SIGNAL_MS = 500
const LOOK_MS = 500
const EXPLAIN_MS = 15_000

type Options = {
  port: string
  dataDir: string
  storage: string
  natsPerZone: string
  partitions: string
  log: 'jetstream' | 'etcd'
}

const options = new Command('npm run cluster --')
  .description('3 etcd, 3 nats-server, 3 storage nodes in 3 zones and 2 servers, on this machine, until Ctrl-C.')
  .option('--port <port>', 'port of the first API server; the other processes use the next hundred ports', '8000')
  .option(
    '--data-dir <folder>',
    'folder of all their files, and of cluster.json, which lists the processes',
    'data/cluster',
  )
  .option('--storage <n>', 'storage nodes', '3')
  .addOption(
    new Option('--nats-per-zone <n>', 'NATS servers in each zone')
      .choices(Array.from({ length: MAX_NATS_PER_ZONE }, (_, i) => `${i + 1}`))
      .default('1'),
  )
  .option('--partitions <n>', 'partitions per new table', '3')
  .addOption(
    new Option('--log <kind>', "where the partitions' logs are").choices(['jetstream', 'etcd']).default('jetstream'),
  )
  .parse()
  .opts<Options>()

let cluster: TavolaCluster | undefined
let stopped: number | undefined

for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.on(signal, () => {
    if (stopped !== undefined && performance.now() - stopped < SAME_SIGNAL_MS) return
    // Remaining children are killed when this process exits.
    if (stopped !== undefined || !cluster) process.exit(signal === 'SIGINT' ? 130 : 143)
    stopped = performance.now()
    console.log('stopping the cluster')
    cluster.stop().then(() => process.exit(0), fail)
  })

const folder = resolve(options.dataDir)
const file = join(folder, 'cluster.json')

try {
  const { port, storage, partitions, log } = options
  const numbers = { port: Number(port), storageNodes: Number(storage), partitions: Number(partitions) }
  cluster = await TavolaCluster.prepare({ ...numbers, natsPerZone: Number(options.natsPerZone), folder, log }, line =>
    console.log(line),
  )
  await cluster.startStores()
  await start(cluster, cluster.storage)
  await start(cluster, cluster.servers)
  await record(cluster.processes())
  const [first, second] = cluster.endpoints
  console.log(`Tavola's cluster serves the DynamoDB API on ${first} and ${second}. Ctrl-C stops it.
Its processes are in ${file}. Try:

  AWS_ACCESS_KEY_ID=local AWS_SECRET_ACCESS_KEY=local aws dynamodb list-tables --endpoint-url ${first} --region us-east-1
`)
  await watch(cluster)
} catch (error) {
  // Ctrl-C ends the processes that the start is waiting for.
  if (stopped === undefined) fail(error as Error)
}

/** Waits without a limit, because `tavola recover` needs etcd and the storage nodes that are not ready. */
async function start(cluster: TavolaCluster, servers: Server[]): Promise<void> {
  for (const server of servers) server.launch()
  await record(cluster.processes())
  const timer = setTimeout(() => explain(cluster), EXPLAIN_MS)
  await Promise.all(servers.map(server => server.serves(Number.POSITIVE_INFINITY))).finally(() => clearTimeout(timer))
}

function explain({ etcd }: TavolaCluster): void {
  const urls = etcd.urls.join()
  // The output explains a failure of the command too.
  execFile(process.execPath, [MAIN, 'status', '--etcd', urls], (_, stdout, stderr) =>
    console.log(`The cluster is not ready yet, and keeps running. Its logs are in ${folder}.

${stdout}${stderr}
If data was lost, this command prints a plan, and carries it out with --yes:

  node ${MAIN} recover --etcd ${urls} --backup-store ${pathToFileURL(join(folder, 'shared', 'backups'))}
`),
  )
}

function record(processes: ProcessRecord[]): Promise<void> {
  return writeFile(file, `${JSON.stringify({ processes }, undefined, 2)}\n`)
}

/** Reports processes that exit. They are not restarted, so that users can try out failures. */
async function watch(cluster: TavolaCluster): Promise<void> {
  const ended = new Set<string>()
  while (stopped === undefined) {
    for (const { name, pid, log } of cluster.processes()) {
      if (pid !== undefined || ended.has(name)) continue
      ended.add(name)
      console.log(`${name} has exited; see ${log}`)
    }
    await sleep(LOOK_MS)
  }
}

function fail(error: Error): void {
  if (stopped !== undefined) process.exit(1)
  console.error(`The cluster does not run: ${error.message}`)
  process.exit(1)
}
