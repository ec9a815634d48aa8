/** `npm run bench -- in-use` compares a split and an index build beside requests with an earlier release. See README.md. */
import { execFileSync } from 'node:child_process'
import { existsSync, globSync, statSync } from 'node:fs'
import { cp, link, mkdir, rename } from 'node:fs/promises'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { VERSION_0_6 } from '../scripts/harness/builds.ts'
import { now } from '../server/tools/bench/generator/sample.ts'
import type { Sample, Traffic } from './disk/contestant.ts'
import { type Dataset, nameOf, QUERY_ITEMS } from './disk/dataset.ts'
import { figure } from './disk/report.ts'
import { watch } from './disk/turn.ts'
import { atLeast, checkoutOf, choose } from './options.ts'
import { readAll } from './page-cache.ts'
import { drop, makeFolder, unpin } from './process.ts'
import { rateOf } from './replicated/report.ts'
import { startCluster } from './replicated/tavola.ts'
import { MARGIN_MS, type Running, readCpu, turn } from './replicated/turn.ts'
import { progress, table } from './report.ts'
import { median, medianRatio, percentile } from './statistics.ts'
import { IN_USE } from './targets.ts'

/** `late-index` is an index that is added a minute after a split, while the children still clean up. */
type Job = 'split' | 'index' | 'late-index'
type Figures = Partial<Record<keyof typeof TITLES, number>>

const TITLES = {
  usualBusy: 'usual use of the cores, %',
  usualP99: 'usual p99 of GetItem, ms',
  splitP99: 'p99 of GetItem in the first 10 s of a split, ms',
  startP99: 'p99 of GetItem in the first 10 s of a build, ms',
  buildRate: 'items per second of a build',
  buildP50: 'median of GetItem during a build, ms',
  buildP99: 'p99 of all requests during a build, ms',
  rowCpu: 'CPU of storage nodes and NATS per row, µs',
  failed: 'failed requests',
}
const TRAFFIC: Traffic = { mix: { 'consistent GetItem': 80, PutItem: 20 }, connections: 64 }
const SHARE_OF_BEST_RATE = 1 / 8
/** The length of the usual period, and of the beginning of a job. */
const PERIOD_MS = 10_000
/**
 * V8 optimizes the API server's code after about 10,000 and 20,000 requests, which takes a core for several tenths of a
 * second. At the measured rate, that would fall into the beginning of the job.
 */
const WARM_REQUESTS = 40_000

const { values } = parseArgs({
  options: {
    jobs: { type: 'string' },
    contestants: { type: 'string' },
    baseline: { type: 'string', default: VERSION_0_6 },
    items: { type: 'string', default: '800000' },
    rate: { type: 'string' },
    rounds: { type: 'string', default: '4' },
    warmup: { type: 'string', default: '5' },
    'build-seconds': { type: 'string', default: '40' },
    keep: { type: 'string' },
  },
})
unpin()
// A restarted leader begins to scrub at a random time, which would count as the job's CPU.
process.env.TAVOLA_SCRUB_RATE = '0'

const items = atLeast('--items', values.items, QUERY_ITEMS)
if (items % QUERY_ITEMS !== 0) throw new Error(`--items takes a multiple of ${QUERY_ITEMS}`)
const dataset: Dataset = { items, bytes: 1000, perKey: QUERY_ITEMS, order: 'collections' }
const rounds = atLeast('--rounds', values.rounds, 0)
const warmup = atLeast('--warmup', values.warmup, 1)
const jobSeconds = atLeast('--build-seconds', values['build-seconds'], PERIOD_MS / 1000)
const givenRate = values.rate === undefined ? undefined : atLeast('--rate', values.rate, 0)
const jobs = named<Job>('--jobs', values.jobs ?? 'split,index', ['split', 'index', 'late-index'])
const contestants = named('--contestants', values.contestants, ['tavola', 'baseline'])
const baseline = await checkoutOf(values.baseline)
const loaded = await load(values.keep ?? (await makeFolder()))
if (rounds === 0) process.exit(0)
const rate = givenRate ?? Math.round((await onCopy('baseline', bestRate)) * SHARE_OF_BEST_RATE)
const turns: Record<string, Figures[]> = { tavola: [], baseline: [] }

try {
  for (let round = 0; round < rounds; round++)
    for (const job of jobs)
      for (const name of round % 2 === 0 ? contestants : contestants.toReversed()) {
        const figures = await onCopy(name, running => measure(running, job))
        turns[name]!.push(figures)
        progress(`${job}, ${name}: ${Object.entries(figures).map(([key, value]) => ` ${key} ${figure(value)}`)}`)
      }
} finally {
  console.log(`${items.toLocaleString('en')} items, ${rate} requests per second.\n\n${report()}`)
}
process.exit(0)

/** Returns the folder of a stopped cluster with the table. It gets its name only when it is complete. */
async function load(parent: string): Promise<string> {
  const folder = join(parent, nameOf(dataset))
  if (existsSync(folder)) return folder
  progress('loading the table')
  await mkdir(parent, { recursive: true })
  const partial = await makeFolder(parent)
  await (await start('baseline', partial)).stop()
  await settle(partial)
  await rename(partial, folder)
  return folder
}

/** Finishes the compactions that the loading has left, which every turn would otherwise repeat. They begin with a write. */
async function settle(folder: string): Promise<void> {
  const running = await start('baseline', folder)
  await (await running.offer({ ...TRAFFIC, rate: 100 }))()
  const sizes = () =>
    `${globSync(join(folder, '**/*.sst')).map(path => statSync(path, { throwIfNoEntry: false })?.size)}`
  for (let before = ''; before !== sizes(); await sleep(PERIOD_MS)) before = sizes()
  await running.stop()
}

function start(name: string, folder: string): Promise<Running> {
  const checkout = name === 'baseline' ? baseline : undefined
  return startCluster({ partitions: 1, hasTls: false, hasStream: false, checkout }, dataset, folder)
}

async function onCopy<T>(name: string, use: (running: Running) => Promise<T>): Promise<T> {
  const folder = await makeFolder(values.keep)
  // RocksDB never changes its tables and blobs, so the copies can share them.
  const filter = (from: string, to: string) => !/\.(sst|blob)$/.test(from) || link(from, to).then(() => false)
  await cp(loaded, folder, { recursive: true, filter })
  // Otherwise the cluster's syncs would wait for the copy to be written.
  execFileSync('sync', ['--file-system', folder])
  // The system may have evicted the shared files since the last turn.
  await readAll(folder)
  const running = await start(name, folder)
  try {
    return await use(running)
  } finally {
    await running.stop()
    await drop(folder)
  }
}

async function bestRate(running: Running): Promise<number> {
  return rateOf(await turn(running, TRAFFIC, { warmup, seconds: PERIOD_MS / 1000, jobSeconds }))
}

async function warmUp(running: Running): Promise<void> {
  for (let sent = 0; sent < WARM_REQUESTS; ) {
    const stop = await running.offer(TRAFFIC)
    await sleep(2000)
    sent += (await stop()).length
  }
}

async function measure(running: Running, job: Job): Promise<Figures> {
  await warmUp(running)
  const stop = rate > 0 ? await running.offer({ ...TRAFFIC, rate }) : async () => []
  await sleep(warmup * 1000)
  const usual = await mark(running)
  await sleep(PERIOD_MS)
  const rested = await mark(running)
  if (job === 'late-index') await running.jobs!.split!().then(() => sleep(60_000))
  const begin = job === 'late-index' ? await mark(running) : rested
  const isFinished = await running.jobs![job === 'split' ? job : 'index']!()
  await (job === 'split' ? sleep(PERIOD_MS) : watch(isFinished, { jobSeconds }))
  const indexed = job === 'split' ? 0 : await running.indexSize!()
  const end = await mark(running)
  const samples = await stop()

  const between = (from: number, to: number) => samples.filter(({ due }) => due >= from && due < to)
  const readsOf = (all: Sample[]) => all.filter(({ request }) => request !== 'PutItem')
  const readsFrom = (from: number) => readsOf(between(from, from + PERIOD_MS))
  const during = between(begin.to, end.from)
  const usualBusy = 100 * (1 - (rested.idleMs - usual.idleMs) / (rested.at - usual.at))
  const common = { usualBusy, usualP99: p99(readsFrom(usual.to)), failed: during.filter(({ error }) => error).length }
  if (job === 'split') return { splitP99: p99(readsFrom(begin.to)), ...common }

  // Random overwrites have brought this share of the items into the index, also of those that the build has not reached.
  const written = 1 - Math.exp(-during.filter(({ request }) => request === 'PutItem').length / items)
  const rows = (indexed - items * written) / (1 - written)
  const usualCpu = ((rested.cpu - usual.cpu) / (rested.at - usual.at)) * (end.at - begin.at)
  return {
    startP99: p99(readsFrom(begin.to)),
    buildRate: (1000 * rows) / (end.from - begin.to),
    buildP50: median(readsOf(during).map(({ ms }) => ms)),
    buildP99: p99(during),
    rowCpu: (end.cpu - begin.cpu - usualCpu) / rows,
    ...common,
  }
}

/** Reads the CPU time of storage nodes and NATS. That delays the requests which are due between `from` and `to`. */
async function mark(running: Running): Promise<Record<'from' | 'at' | 'to' | 'cpu' | 'idleMs', number>> {
  const from = now()
  await sleep(MARGIN_MS)
  const { at, cpu } = readCpu(running)
  const idleMs = cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length
  await sleep(MARGIN_MS)
  return { from, at, to: now(), cpu: cpu.storage! + cpu.nats!, idleMs }
}

function p99(samples: Sample[]): number {
  return percentile(Float64Array.from(samples, ({ ms }) => ms).sort(), 0.99)
}

function report(): string {
  const lines = Object.entries(TITLES).flatMap(([key, title]) => {
    const valuesOf = (name: string) => turns[name]!.flatMap(figures => figures[key as keyof Figures] ?? [])
    const [own, other] = [valuesOf('tavola'), valuesOf('baseline')]
    if (own.length + other.length === 0) return []
    const cells = [own, other].flatMap(all => [figure(median(all)), all.map(figure).join(' ')])
    const ratio = medianRatio(own, other)
    return [[title, ...cells, figure(ratio), verdictOf(key, ratio)]]
  })
  return table(['figure', 'tavola', 'turns', 'baseline', 'turns', 'ratio', 'target'], lines)
}

function verdictOf(key: string, ratio: number): string {
  const target = (IN_USE as Record<string, number>)[key]
  if (target === undefined || Number.isNaN(ratio)) return ''
  const [bound, isMet] = key === 'buildRate' ? ['least', ratio >= target] : ['most', ratio <= target]
  return `at ${bound} ${figure(target)}: ${isMet ? 'met' : 'MISSED'}`
}

function named<T extends string>(flag: string, list: string | undefined, names: T[]): T[] {
  return choose(flag, list, new Map(names.map(name => [name, name])))
}
