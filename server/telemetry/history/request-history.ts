/** The recent counts of all processes of one API server, by table ID. They are only in its main process's memory. */
import type { Clock } from '../../base/clock.ts'
import { CallerHistory } from '../callers/caller-history.ts'
import { type Counts, sumOfCounts } from './counts.ts'
import { type HistoryStep, STEP_MS } from './sampler.ts'

const MINUTE_MS = 60_000
const POINTS = 60

/** The length of a point in each range. */
export const RANGES = { hour: MINUTE_MS, '5-minutes': STEP_MS }
export type Range = keyof typeof RANGES

/** A step is complete this long after its end, when all processes have sent their counts. */
const DELIVERY_MS = 1000
const MAX_BYTES_PER_RANGE = 8 * 1024 ** 2
const BYTES_PER_ENTRY = 64

/** Asks for the points that begin in [from, until). Times are in epoch milliseconds. */
export type Question = { table: string; range: Range; from: number; until: number }

/** The server has no counts from before `since`. Points without counts are left out. */
export type Answer = { since: number; points: [time: number, counts: Counts][] }

/** Asks for the complete steps of a range, or only for its points from `after` on. */
export function questionAt(now: number, table: string, range: Range, after = 0): Question {
  const length = RANGES[range]
  const until = startOf(now - DELIVERY_MS, STEP_MS)
  const first = startOf(until - 1, length) - (POINTS - 1) * length
  return { table, range, from: Math.max(first, startOf(after, length)), until }
}

export class RequestHistory {
  readonly callers: CallerHistory
  readonly #steps: Slots
  readonly #minutes: Slots

  constructor(clock: Clock, maxBytesPerRange = MAX_BYTES_PER_RANGE) {
    this.callers = new CallerHistory(clock)
    this.#steps = new Slots(STEP_MS, clock.now(), maxBytesPerRange)
    this.#minutes = new Slots(MINUTE_MS, clock.now(), maxBytesPerRange)
  }

  record(step: HistoryStep): void {
    this.#steps.add(step)
    this.#minutes.add(step)
    if (step.callers) this.callers.record(step.time, step.callers)
  }

  answer({ table, range, from, until }: Question): Answer {
    const slots = range === 'hour' ? this.#minutes : this.#steps
    const points: Answer['points'] = []
    for (let time = from; time < until; time += slots.length) {
      const counts = slots.get(time, table)
      if (!counts) continue
      // The current minute may already include a step that ends after `until`.
      const later = time + slots.length > until ? this.#steps.get(until, table) : undefined
      for (const name in later) counts[name]! -= later[name]!
      points.push([time, counts])
    }
    return { since: slots.since, points }
  }
}

/** Counts are kept as JSON, which is small and whose size is known. */
type Slot = { tables: Map<string, string>; bytes: number }

/** The counts of one range. When they exceed their memory, the oldest slots are dropped. */
class Slots {
  readonly length: number
  since: number
  readonly #maxBytes: number
  readonly #byTime = new Map<number, Slot>()
  #bytes = 0

  constructor(length: number, now: number, maxBytes: number) {
    this.length = length
    this.since = startOf(now, length)
    this.#maxBytes = maxBytes
  }

  get(time: number, table: string): Counts | undefined {
    const text = this.#byTime.get(time)?.tables.get(table)
    return text === undefined ? undefined : JSON.parse(text)
  }

  add(step: HistoryStep): void {
    const time = startOf(step.time, this.length)
    if (time < this.since) return
    const slot = this.#byTime.get(time) ?? { tables: new Map<string, string>(), bytes: 0 }
    this.#byTime.set(time, slot)
    for (const [table, counts] of step.tables) {
      const known = slot.tables.get(table)
      const text = JSON.stringify(known ? sumOfCounts([JSON.parse(known), counts]) : counts)
      const growth = text.length - (known?.length ?? -BYTES_PER_ENTRY)
      slot.tables.set(table, text)
      slot.bytes += growth
      this.#bytes += growth
    }
    this.#trim(time - (POINTS + 1) * this.length)
  }

  #trim(expired: number): void {
    for (const [time, { bytes }] of [...this.#byTime].sort(([a], [b]) => a - b)) {
      if (time > expired && this.#bytes <= this.#maxBytes) return
      this.#byTime.delete(time)
      this.#bytes -= bytes
      if (time > expired) this.since = time + this.length
    }
  }
}

function startOf(time: number, length: number): number {
  return time - (time % length)
}
