/** Runs the admission code of several processes over a trace of writes, in simulated time. */

import { CapacityLedger, type ReportEntry, ROUND_MS } from '../../server/data/capacity/ledger.ts'
import { CapacityLimiter } from '../../server/data/capacity/limiter.ts'
import {
  DEFAULT_TABLE_UNITS,
  earnedThroughput,
  type Limit,
  onDemandLimit,
  type Peak,
  trackPeak,
} from '../../server/data/capacity/limits.ts'

export type Trace = {
  seconds: number
  /** Without a limit, the table is a new on-demand table. */
  limit?: Limit
  /** The cost of each request. */
  units: number
  /** Returns the offered units per second. */
  offered(second: number): number
  /** Returns each process's part of the traffic. Undefined means that the process is not running. */
  weights(second: number): (number | undefined)[]
  /** Returns the key range of a request. `chance` is a random number below 1. */
  range?(second: number, chance: number): number | undefined
  /** Tells whether reports are lost. */
  isCutOff?(second: number): boolean
}

/** The units of one second. */
export type Sample = { offered: number; admitted: number; limit: number }

type Process = { ledger: CapacityLedger; limiter: CapacityLimiter; nextRound: number; report?: ReportEntry[] }

const STEP_MS = 50
const LEASE_MS = 2000
const JITTER_MS = 60
const TABLE = 'table'

export function simulate(trace: Trace, seed = 1): Sample[] {
  const simulation = new Simulation(trace, seed)
  return Array.from({ length: trace.seconds }, (_, second) => simulation.runSecond(second))
}

/** Returns the mean of the samples. */
export function mean(samples: Sample[], field: keyof Sample = 'admitted'): number {
  return samples.reduce((sum, sample) => sum + sample[field], 0) / samples.length
}

class Simulation {
  readonly #trace: Trace
  readonly #processes = new Map<number, Process>()
  #seed: number
  #warm = 4000
  #peak: Peak | undefined

  constructor(trace: Trace, seed: number) {
    this.#trace = trace
    this.#seed = seed
  }

  runSecond(second: number): Sample {
    const sample = { offered: 0, admitted: 0, limit: this.#limit().rate }
    const weights = this.#trace.weights(second)
    const total = weights.reduce<number>((sum, weight) => sum + (weight ?? 0), 0)
    const perStep = (this.#trace.offered(second) * STEP_MS) / 1000 / this.#trace.units
    for (let now = second * 1000; now < (second + 1) * 1000; now += STEP_MS) {
      for (const [id, weight] of weights.entries()) {
        if (weight === undefined) this.#expire(id, now)
        else if (!this.#processes.has(id)) this.#start(id, now)
      }
      for (const [id, process] of this.#processes) {
        if (weights[id] === undefined) continue
        if (now >= process.nextRound) this.#endRound(id, process, now)
        this.#send(process.limiter, Math.floor((perStep * weights[id]) / total + this.#random()), now, sample)
      }
    }
    return sample
  }

  #send(limiter: CapacityLimiter, count: number, now: number, sample: Sample): void {
    const { units } = this.#trace
    sample.offered += count * units
    for (let i = 0; i < count; i++) {
      const range = this.#trace.range?.(now / 1000, this.#random())
      if (limiter.check(now + (i * STEP_MS) / count, range, units) !== undefined) continue
      limiter.charge(range, units)
      sample.admitted += units
    }
  }

  #start(id: number, now: number): void {
    const ledger = new CapacityLedger(now)
    for (const [other, process] of this.#processes) {
      process.ledger.receive(String(id), [])
      ledger.receive(String(other), process.report ?? [])
    }
    this.#processes.set(id, { ledger, limiter: this.#limiter(ledger), nextRound: now + this.#random() * ROUND_MS })
  }

  #expire(id: number, now: number): void {
    const dead = this.#processes.get(id)
    if (!dead || now < dead.nextRound + LEASE_MS) return
    this.#processes.delete(id)
    for (const { ledger } of this.#processes.values()) ledger.removePeer(String(id))
  }

  #endRound(id: number, process: Process, now: number): void {
    const isCutOff = this.#trace.isCutOff?.(now / 1000) ?? false
    const report = process.ledger.settle(now, isCutOff)
    for (const other of this.#processes.values())
      if (other !== process && !isCutOff) other.ledger.receive(String(id), report)
    this.#peak = trackPeak(this.#peak, process.ledger.throughput(TABLE), this.#warm, now)
    this.#warm = earnedThroughput(this.#peak, now) ?? this.#warm
    process.report = report
    process.limiter = this.#limiter(process.ledger)
    process.nextRound += ROUND_MS + this.#random() * JITTER_MS
  }

  #limiter(ledger: CapacityLedger): CapacityLimiter {
    return new CapacityLimiter(ledger, { id: TABLE, access: 'write', limit: this.#limit() })
  }

  #limit(): Limit {
    const warmThroughput = { read: 0, write: this.#warm }
    return this.#trace.limit ?? onDemandLimit({ warmThroughput }, 'write', DEFAULT_TABLE_UNITS)
  }

  #random(): number {
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) >>> 0
    return this.#seed / 2 ** 32
  }
}
