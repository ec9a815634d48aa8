/** Measures one load on one running database. */
import { setTimeout as sleep } from 'node:timers/promises'
import { now } from '../../server/tools/bench/generator/sample.ts'
import type { Database, Job as DiskJob, Traffic } from '../disk/contestant.ts'
import type { TableFiles } from '../disk/table-files.ts'
import { type Turn as DiskTurn, speedsOf, watch } from '../disk/turn.ts'
import { cpuOf } from '../disk/usage.ts'

export type Competitor = Pick<Database, 'offer'> & {
  /** Returns the process ids by role. Their descendants count too. */
  roles(): Record<string, number[]>
  /** Returns the time that garbage collections have taken from each request thread. */
  collectionSeconds?(): Promise<number[]>
}

export type Job = DiskJob | 'index'

/** Starts a job. The result tells whether it has finished. */
export type BeginJob = () => Promise<() => Promise<boolean>>

/** A database that has been started and loaded. Only Tavola has all optional members. */
export type Running = Competitor &
  Pick<Database, 'fillTickets' | 'stop'> & {
    /** Every database with DynamoDB's API has this. */
    fillLarge?(): Promise<void>
    jobs?: Partial<Record<Job, BeginJob>>
    indexedItems?(): Promise<number>
    indexSize?(): Promise<number>
    tableFiles?(): TableFiles
    nats?: string[]
  }

export type ByRole = Record<string, number>

/** `cpu` is in microseconds per successful request. Without requests, it is per millisecond. A finished `index` has `itemsPerSecond`. */
export type Turn = Pick<DiskTurn, 'speeds' | 'seconds' | 'isJobFinished'> & {
  cpu: ByRole
  itemsPerSecond?: number
  /** The largest share of its time for which garbage collections stopped a request thread. */
  collecting?: number
}

export type Lengths = { warmup: number; seconds: number; jobSeconds: number }

/** Checkpoints of one turn must not slow the next. */
const SETTLE_MS = 500
/** Reading the CPU times blocks the load generator, so latencies are measured at this distance from it. */
export const MARGIN_MS = 150

export async function turn(competitor: Competitor, traffic: Traffic, lengths: Lengths, job?: BeginJob): Promise<Turn> {
  const isIdle = traffic.connections === 0
  const stop = isIdle ? async () => [] : await competitor.offer(traffic)
  await sleep((lengths.warmup - 1) * 1000)
  const collectedBefore = await competitor.collectionSeconds?.()
  const first = readCpu(competitor)
  await sleep(MARGIN_MS)
  const begin = now()
  const isJobFinished = job ? await watch(await job(), lengths) : await sleep(lengths.seconds * 1000, undefined)
  const end = now()
  await sleep(MARGIN_MS)
  const last = readCpu(competitor)
  const collected = (await competitor.collectionSeconds?.())?.map((seconds, i) => seconds - collectedBefore![i]!)
  const samples = await stop()
  await sleep(SETTLE_MS)

  const answered = samples.filter(({ due, ms, error }) => !error && due + ms >= first.at && due + ms < last.at)
  const divisor = isIdle ? last.at - first.at : answered.length
  const cpu = Object.entries(last.cpu).map(([role, used]) => [role, (used - first.cpu[role]!) / divisor])
  const seconds = (end - begin) / 1000
  const collecting = collected && (1000 * Math.max(...collected)) / (last.at - first.at)
  return { speeds: speedsOf(samples, begin, end), cpu: Object.fromEntries(cpu), collecting, seconds, isJobFinished }
}

/** All servers descend from this process. The rest of its tree generates the load. */
export function readCpu(competitor: Competitor): { at: number; cpu: ByRole } {
  const cpu: ByRole = {}
  for (const [role, pids] of Object.entries(competitor.roles())) cpu[role] = cpuOf(pids)
  const servers = Object.values(cpu).reduce((sum, used) => sum + used, 0)
  return { at: now(), cpu: { ...cpu, client: cpuOf([process.pid]) - servers } }
}
