/** Measures one competitor for a few seconds. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Database, now, type Traffic } from '../disk/contestant.ts'
import { cpuOf } from '../disk/usage.ts'

export type Competitor = Pick<Database, 'offer'> & {
  /** Returns the process ids by role. Their descendants count too. */
  roles(): Record<string, number[]>
}

export type ByRole = Record<string, number>

/** Latencies are in milliseconds, and `cpu` is in microseconds per request. */
export type Turn = { perSecond: number; p50: number; p99: number; errors: number; cpu: ByRole }

/** Checkpoints of one turn must not slow the next. */
const SETTLE_MS = 500

export async function turn(competitor: Competitor, traffic: Traffic, seconds: number): Promise<Turn> {
  const stop = await competitor.offer(traffic)
  const begin = now()
  const used = await cpuDuring(competitor, seconds)
  const end = now()
  const samples = (await stop()).filter(({ due, ms }) => due + ms >= begin && due + ms < end)
  await sleep(SETTLE_MS)
  const latencies = samples.flatMap(({ ms, error }) => (error ? [] : ms)).sort((a, b) => a - b)
  const at = (share: number) => latencies[Math.floor(latencies.length * share)] ?? Number.NaN
  const perSecond = (1000 * latencies.length) / (end - begin)
  const errors = samples.length - latencies.length
  return { perSecond, p50: at(0.5), p99: at(0.99), errors, cpu: divided(used, latencies.length) }
}

/** Returns the percentage of a core that each role uses without load. */
export async function idleShares(competitor: Competitor, seconds: number): Promise<ByRole> {
  await sleep(seconds * 1000)
  return divided(await cpuDuring(competitor, seconds), seconds * 10_000)
}

async function cpuDuring(competitor: Competitor, seconds: number): Promise<ByRole> {
  const roles = Object.entries(competitor.roles())
  const before = roles.map(([, pids]) => cpuOf(pids))
  await sleep(seconds * 1000)
  return Object.fromEntries(roles.map(([role, pids], i) => [role, cpuOf(pids) - before[i]!]))
}

function divided(figures: ByRole, divisor: number): ByRole {
  return Object.fromEntries(Object.entries(figures).map(([role, figure]) => [role, figure / divisor]))
}
