/**
 * `npm run campaign -- scale-out [--seed 1]` grows a cluster from three storage nodes and NATS servers to six and back,
 * under the load and the checks of the fault campaign. No request may fail. It takes about two minutes.
 */
import { execFile } from 'node:child_process'
import { parseArgs, promisify } from 'node:util'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { MAIN, TavolaCluster } from '../../scripts/cluster/tavola.ts'
import { randomOf } from '../../scripts/harness/random.ts'
import { waitFor } from '../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../server/cluster/controller/cluster-status.ts'
import { JetStream } from '../../server/ports/log/jetstream/connection.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { Load } from './faults/load.ts'
import { PARTITIONS } from './faults/table.ts'
import { Verifier } from './faults/verifier.ts'
import { Teller } from './transactions/teller.ts'

const RECOVERY_MS = 60_000
const PACE_MS = 30
const SLOWLY = { pauseMs: 1000 }
/** The added servers count as used when one of their shared streams has this many messages. */
const USED_MESSAGES = 200

const { values } = parseArgs({ options: { seed: { type: 'string', default: String(Date.now() % 100_000) } } })
const seed = Number(values.seed)
console.log(`seed ${seed}`)

const folder = await makeTempFolder()
const options = { port: await freePorts(100), folder: folder.path, storageNodes: 6, partitions: PARTITIONS }
const cluster = await TavolaCluster.prepare({ ...options, patienceMs: RECOVERY_MS })
const nats = cluster.nats!
const added = cluster.storage.slice(3)
await cluster.startStores()
for (const processes of [cluster.storage.slice(0, 3), cluster.servers])
  await Promise.all(processes.map(process => process.start()))
const observer = await JetStream.connect({ servers: [...nats.urls] })
const tellers = [0, 1].map(i => new Teller(randomOf(seed, i)))
const verifier = await Verifier.open(cluster.endpoints, tellers)

try {
  await underLoad('growing', grow)
  await underLoad('shrinking', shrink)
} catch (error) {
  console.error(`The logs are in ${folder.path}.`)
  throw error
} finally {
  await observer.close()
  await cluster.stop()
}
await folder.remove()
console.log('all checks passed')
process.exit(0)

async function grow(): Promise<void> {
  const names = (await nats.addSet()).map(({ name }) => name)
  await Promise.all(added.map(node => node.start()))
  const isSpread = ({ nodes }: ClusterStatus) =>
    nodes.length === 6 && nodes.every(({ replicas, healthy }) => healthy > 0 && healthy === replicas)
  await waitFor('every storage node holds replicas', readStatus, isSpread, SLOWLY)
  const isUsed = async () => {
    const there = (await observer.list()).streams.filter(({ servers }) => servers.every(name => names.includes(name)))
    const shared = there.filter(({ stream }) => stream.includes('-log-r3'))
    const states = await Promise.all(shared.map(({ stream }) => observer.state(stream)))
    return states.some(state => state!.last > USED_MESSAGES)
  }
  await waitFor('logs are written to the added NATS servers', isUsed, Boolean, SLOWLY)
}

async function shrink(): Promise<void> {
  const names = nats.servers.slice(3).map(({ name }) => name)
  const removeNats = async () => {
    await tavola('remove-nats', ...names, `--nats=${nats.urls}`)
    await nats.dropSet()
  }
  const removals = added.map(async node => {
    await tavola('drain', node.name, '--wait', `--etcd=${cluster.etcd.urls}`)
    await node.stop()
  })
  await Promise.all([removeNats(), ...removals])
}

/** Errors: a request has failed, data is wrong, or the status keeps a problem. */
async function underLoad(name: string, step: () => Promise<void>): Promise<void> {
  const load = new Load({ prefix: name, seed, clients: verifier.clients, tellers, paceMs: PACE_MS })
  await load.recovered(RECOVERY_MS)
  const start = performance.now()
  await step()
  const seconds = Math.round((performance.now() - start) / 1000)
  const readProblems = async () => (await readStatus()).problems.filter(({ level }) => level !== 'note')
  await waitFor('the status has no problem', readProblems, ({ length }) => length === 0, SLOWLY)
  await load.recovered(RECOVERY_MS)
  await load.stop()
  await verifier.verify(load)
  const { requests, failed, failures, slowestMs } = load.tally
  const leaders = (await readStatus()).nodes.map(({ leaders }) => leaders).join(', ')
  console.log(`${name} took ${seconds} s, and the nodes now lead ${leaders} partitions`)
  console.log(`  ${requests} requests, of which ${failed} failed; the slowest took ${Math.round(slowestMs)} ms`)
  if (failed > 0) throw new Error(`requests failed: ${[...failures].join('; ')}`)
}

async function readStatus(): Promise<ClusterStatus> {
  return (await fetch(`${cluster.endpoints[0]}/admin/cluster`)).json() as Promise<ClusterStatus>
}

async function tavola(...words: string[]): Promise<void> {
  await promisify(execFile)(process.execPath, [MAIN, ...words], { timeout: 300_000 })
}
