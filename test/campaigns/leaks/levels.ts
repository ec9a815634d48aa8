/** Measures what could leak. Sizes are in bytes. */
import { readdir, readFile, readlink } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import type { Server } from '../../../scripts/cluster/process.ts'
import { scrape } from '../../../scripts/harness/metrics.ts'
import { TABLE_KEYS, TABLE_OWNERS } from '../../../server/ports/metadata/keys.ts'
import { usageKeys } from '../../../server/services/usage/records.ts'
import type { Levels } from './judge.ts'
import type { Memory } from './probe.ts'
import type { Site } from './site.ts'

type Stream = { name: string; state: { bytes: number; num_subjects?: number } }
type JetStream = { streams: number; consumers: number; account_details: { stream_detail?: Stream[] }[] }

const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0)

/** The processes of one kind are summed, because replicas and leaders move between them. */
export async function measureLevels(site: Site): Promise<Levels> {
  const { storage, statusEndpoints, servers, etcd, nats } = site.cluster
  const levels: Levels = {}
  const add = async (owner: string, parts: Promise<Levels>[]): Promise<void> => {
    for (const [kind, value] of (await Promise.all(parts)).flatMap(Object.entries))
      levels[`${owner}, ${kind}`] = (levels[`${owner}, ${kind}`] ?? 0) + value
  }
  await add(
    'storage',
    storage.map((node, i) => ofTavola(site, node, statusEndpoints[i])),
  )
  await add(
    'server',
    servers.map(server => ofTavola(site, server)),
  )
  await add('operator', [ofTavola(site, site.operator)])
  await add('etcd', [...etcd.members.map(ofProcess), inEtcd(site)])
  await add('nats', [...nats!.servers.map(ofProcess), inNats(nats!.urls[0]!)])
  return levels
}

/** The resident memory is that without files. It also shows what the probe misses, such as the heaps of other threads. */
async function ofProcess({ name, pid }: Server): Promise<{ resident: number; descriptors: number }> {
  if (pid === undefined) throw new Error(`${name} has ended.`)
  const [, kibibytes] = /^RssAnon:\s+(\d+)/m.exec(await readFile(`/proc/${pid}/status`, 'utf8'))!
  return { resident: 1024 * Number(kibibytes), descriptors: await countDescriptors(pid) }
}

/** The data files of RocksDB come and go with its compactions, so they count only if they are open after their deletion. */
async function countDescriptors(pid: number): Promise<number> {
  const targetOf = (descriptor: string): Promise<string | undefined> =>
    readlink(`/proc/${pid}/fd/${descriptor}`).catch(error => {
      // It was closed after the listing.
      if (error.code !== 'ENOENT') throw error
      return undefined
    })
  const targets = await Promise.all((await readdir(`/proc/${pid}/fd`)).map(targetOf))
  return targets.filter(target => target !== undefined && !/\.(sst|blob)$/.test(target)).length
}

/** `endpoint` has the metrics of a storage node, whose caches are subtracted. */
async function ofTavola({ folder }: Site, server: Server, endpoint?: string): Promise<Levels> {
  const { heap, heapPages, buffers, allocated } = (await json(connect(join(folder, `${server.pid}.sock`)))) as Memory
  const { resident, descriptors } = await ofProcess(server)
  const caches = endpoint ? await cachesAt(endpoint) : { buffers: 0, native: 0 }
  return {
    heap,
    buffers: buffers - caches.buffers,
    native: allocated - buffers - caches.native,
    resident: resident - heapPages - caches.buffers - caches.native,
    descriptors,
  }
}

async function cachesAt(endpoint: string): Promise<{ buffers: number; native: number }> {
  const metrics = await scrape(endpoint)
  const bytesOf = (part: string): number => {
    const bytes = metrics.value('tavola_store_memory_bytes', { part })
    if (bytes === undefined) throw new Error(`The metrics at ${endpoint} lack the size of ${part}.`)
    return bytes
  }
  return { buffers: bytesOf('text_cache'), native: sum(['block_cache', 'write_buffers', 'file_indexes'].map(bytesOf)) }
}

/** The data keys, the owner and the usage of a table outlast it by design, so they count only with their size. */
async function inEtcd({ metadata }: Site): Promise<Levels> {
  const entries = await metadata.list('')
  const prefixes = [TABLE_KEYS, TABLE_OWNERS, usageKeys('us-east-1').tablesOf(new Date().toISOString().slice(0, 7))]
  const lasting = entries.filter(({ key }) => prefixes.some(prefix => key.startsWith(prefix))).length
  const data = sum(entries.map(({ key, value }) => key.length + value.length))
  return { keys: entries.length - lasting, data }
}

/** One server has all streams, and knows the subscriptions of the others. */
async function inNats(url: string): Promise<Levels> {
  const ask = async (path: string) => (await fetch(`http://127.0.0.1:${Number(new URL(url).port) + 2}/${path}`)).json()
  const { streams, consumers, account_details } = (await ask('jsz?streams=true')) as JetStream
  const { subscriptions } = (await ask('varz')) as { subscriptions: number }
  const all = account_details.flatMap(({ stream_detail = [] }) => stream_detail)
  const { changes = [], logs = [] } = Object.groupBy(all, ({ name }) =>
    name.includes('-changes-') ? 'changes' : 'logs',
  )
  const bytesOf = (some: Stream[]): number => sum(some.map(({ state }) => state.bytes))
  const subjects = sum(logs.map(({ state }) => state.num_subjects ?? 0))
  return { streams, consumers, subscriptions, subjects, changes: bytesOf(changes), logs: bytesOf(logs) }
}
