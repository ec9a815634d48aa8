/**
 * `npm run bench -- added-nodes` holds the load of a secured cluster fixed, and measures its busiest process as processes
 * are added. One machine cannot add cores, so this shows how the work divides, and not the throughput. It needs Linux.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { allowTimeout, waitFor } from '../scripts/harness/wait.ts'
import type { LeaderRecord } from '../server/cluster/state/records.ts'
import { LEADERS } from '../server/ports/metadata/keys.ts'
import { measureIndexLag } from './added-nodes/index-lag.ts'
import type { Request } from './client.ts'
import { anyPlace, below, type Dataset, itemText, TABLE } from './disk/dataset.ts'
import { fill } from './disk/fill.ts'
import { atLeast, choose } from './options.ts'
import { cpuMicroseconds, processTree, readProc, unpin } from './process.ts'
import { type Site, withSite } from './site.ts'
import { mixed, Traffic, type Window } from './splits/traffic.ts'
import { percentile } from './statistics.ts'

const { values } = parseArgs({
  options: {
    rows: { type: 'string' },
    /** The requests per second of the row `storage`. The row `nats` sends half as many puts, and `index` a fifth. */
    rate: { type: 'string', default: '1000' },
    seconds: { type: 'string', default: '15' },
  },
})
const rate = atLeast('--rate', values.rate, 10)
const measureMs = 1000 * atLeast('--seconds', values.seconds, 1)

const DATASET: Dataset = { items: 5000, bytes: 1000, perKey: 1, order: 'random' }
const PARTITIONS = 24
const INDEX_SOURCES = 200
/** The first two are the highest share of the figure with three processes. */
const GOALS = { storage: new Map([[6, 0.6]]).set(12, 0.35), nats: 0.6, indexLagMs: 1000 }
/** The warm-up lasts this long per node, so that each has served as many requests and compiled as much code. */
const WARM_UP_MS = 5500
const SPREAD_MS = 90_000
/** The logs count as spread when none has moved for this long. */
const AT_REST_MS = 20_000

async function storageRow(): Promise<string> {
  const lines = [
    `CPU of the storage processes at ${rate} requests per second, a fifth of them puts, on ${PARTITIONS} partitions:`,
    '| Nodes | Busiest, % of a core | All | Share of the busiest with 3 | Most leaders | Requests |',
    '| ---: | ---: | ---: | --- | ---: | --- |',
  ]
  let first: number | undefined
  for (const storageNodes of [3, ...GOALS.storage.keys()]) {
    const { cores, requests, leaders } = await withSite(
      { storageNodes, servers: 1, partitions: PARTITIONS },
      measureCpu,
    )
    const busiest = Math.max(...cores)
    first ??= busiest
    const percents = [busiest, sumOf(cores)].map(share => (100 * share).toFixed(1))
    const share = judge(busiest / first, GOALS.storage.get(storageNodes))
    lines.push(`| ${[storageNodes, ...percents, share, leaders, requests].join(' | ')} |`)
  }
  return lines.join('\n')
}

function measureCpu(site: Site) {
  const read = () => site.cluster.storage.map(({ pid }) => cpuMicroseconds(processTree(pid!)) / 1e6)
  const work = async (traffic: Traffic) => {
    await sleep(WARM_UP_MS * site.cluster.storage.length)
    const { rates, requests } = await measure(traffic, read)
    const nodes = (await site.metadata.list(LEADERS)).map(({ value }) => (JSON.parse(value) as LeaderRecord).node)
    const leaders = Math.max(...[...Map.groupBy(nodes, String).values()].map(({ length }) => length))
    return { cores: rates, requests, leaders }
  }
  return underLoad(site, rate, () => mixed(DATASET), work)
}

/** The servers are added to the running cluster, so the existing logs have to follow. */
function natsRow(): Promise<string> {
  const put = (): Request => {
    const item = itemText(DATASET, ...anyPlace(DATASET), below(1e6))
    return ['PutItem', `{"TableName":"${TABLE}","Item":${item}}`]
  }
  return withSite({ storageNodes: 3, servers: 1, partitions: PARTITIONS }, site =>
    underLoad(site, rate / 2, put, async traffic => {
      const nats = site.cluster.nats!
      const read = () => nats.servers.map(({ pid }) => Number(/^write_bytes: (\d+)/m.exec(readProc(`${pid}/io`))![1]))
      await sleep(WARM_UP_MS * site.cluster.storage.length)
      const before = await measure(traffic, read)
      await nats.addSet()
      const spreadMs = await untilSpread(site)
      const { failures, max } = traffic.takeWindow()
      const after = await measure(traffic, read)
      const lineOf = ({ rates, requests }: typeof before, goal?: number) => {
        const megabytes = [Math.max(...rates), sumOf(rates)].map(bytes => (bytes / 1e6).toFixed(2))
        const share = judge(Math.max(...rates) / Math.max(...before.rates), goal)
        return `| ${[rates.length, ...megabytes, share, requests].join(' | ')} |`
      }
      return [
        `Disk writes of the NATS servers at ${rate / 2} puts of 1 KB per second, on ${PARTITIONS} partitions:`,
        '| Servers | Busiest, MB/s | All | Share of the busiest with 3 | Requests |',
        '| ---: | ---: | ---: | --- | --- |',
        lineOf(before),
        lineOf(after, GOALS.nats),
        spreadMs === undefined
          ? `The logs had not come to rest after ${SPREAD_MS / 1000} s.`
          : `The last log moved ${(spreadMs / 1000).toFixed(0)} s after the servers were ready.`,
        `Meanwhile ${failures} requests failed, and the longest took ${max.toFixed(0)} ms.`,
      ].join('\n')
    }),
  )
}

/** Returns the time of the last move, which the directory of the logs records. */
async function untilSpread({ cluster }: Site): Promise<number | undefined> {
  const countRecords = async () =>
    (await cluster.nats!.streams()).find(({ name }) => name.endsWith('-log-directory'))!.state.last_seq
  const start = performance.now()
  let records = await countRecords()
  let movedAt: number | undefined
  const isAtRest = async () => {
    const now = await countRecords()
    if (now > records) [records, movedAt] = [now, performance.now()]
    return movedAt !== undefined && performance.now() - movedAt > AT_REST_MS
  }
  const pace = { limitMs: SPREAD_MS, pauseMs: 1000 }
  return (await waitFor('the logs are spread', isAtRest, Boolean, pace).catch(allowTimeout))
    ? movedAt! - start
    : undefined
}

/** All partitions of a table feed one partition of its index. */
function indexRow(): Promise<string> {
  return withSite({ storageNodes: 3, servers: 1, partitions: INDEX_SOURCES }, async ({ port }) => {
    const { lagsMs, requests } = await measureIndexLag(port, rate / 5, measureMs)
    const [p50, max] = [percentile(lagsMs, 0.5), lagsMs.at(-1)!].map(ms => ms.toFixed(0))
    const verdict = lagsMs.at(-1)! < GOALS.indexLagMs ? 'met' : 'MISSED'
    return [
      `Lag of one index partition that ${INDEX_SOURCES} partitions feed, at ${rate / 5} puts per second:`,
      `median ${p50} ms, longest of ${lagsMs.length} ${max} ms (goal ${GOALS.indexLagMs}: ${verdict}); ${describe(requests)}`,
    ].join('\n')
  })
}

async function underLoad<T>(
  { port }: Site,
  perSecond: number,
  next: () => Request,
  work: (traffic: Traffic) => Promise<T>,
): Promise<T> {
  await fill(port, DATASET)
  const traffic = new Traffic(port, next)
  const running = traffic.atRate(perSecond)
  try {
    return await work(traffic)
  } finally {
    traffic.stop()
    await running
  }
}

/** Returns the growth per second of each counter, and a description of the requests. */
async function measure(traffic: Traffic, read: () => number[]): Promise<{ rates: number[]; requests: string }> {
  traffic.takeWindow()
  const before = read()
  await sleep(measureMs)
  const after = read()
  const window = traffic.takeWindow()
  return { rates: after.map((count, i) => (count - before[i]!) / window.seconds), requests: describe(window) }
}

function describe({ seconds, requests, failures, p99 }: Window): string {
  return `${(requests / seconds).toFixed(0)}/s, ${failures} failed, p99 ${p99.toFixed(0)} ms`
}

function judge(share: number, goal: number | undefined): string {
  return share.toFixed(2) + (goal === undefined ? '' : ` (goal ${goal}: ${share <= goal ? 'met' : 'MISSED'})`)
}

function sumOf(numbers: number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0)
}

const ROWS = new Map([
  ['storage', storageRow],
  ['nats', natsRow],
  ['index', indexRow],
])

unpin()
for (const row of choose('--rows', values.rows, ROWS)) console.log(`${await row()}\n`)
process.exit(0)
