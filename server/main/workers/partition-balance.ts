/** Decides which process of a storage node serves which partition. */

/** This rate is divided among all partitions, so that a quiet node balances them by their number. */
const BASE_RATE = 2000
/** Processes are balanced if they differ by less than this share of the busiest one's load. */
const TOLERANCE = 0.3
/** A partition moves only if its load is under this share of the difference, or it would soon move back. */
const MAX_SHARE_OF_GAP = 0.7

/** `rate` counts calls and applied log entries per second. */
export type PartitionLoad<P> = { partition: string; owner: P; rate: number }
export type PartitionMove<P> = { partition: string; to: P }

/** A process that is not in `processes` gives up all its partitions. */
export function planMoves<P>(partitions: PartitionLoad<P>[], processes: P[]): PartitionMove<P>[] {
  const loads = new Map(processes.map(process => [process, 0]))
  const weightOf = (rate: number) => rate + BASE_RATE / partitions.length
  const account = (process: P, rate: number, sign: 1 | -1) => {
    if (loads.has(process)) loads.set(process, loads.get(process)! + sign * weightOf(rate))
  }
  for (const { owner, rate } of partitions) account(owner, rate, 1)
  const isBalanced = Math.min(...loads.values()) > (1 - TOLERANCE) * Math.max(...loads.values())

  const moves: PartitionMove<P>[] = []
  for (const { partition, owner, rate } of partitions.toSorted((a, b) => b.rate - a.rate)) {
    const [to, least] = [...loads].reduce((a, b) => (b[1] < a[1] ? b : a))
    const load = loads.get(owner)
    if (load !== undefined && (isBalanced || weightOf(rate) > MAX_SHARE_OF_GAP * (load - least))) continue
    account(owner, rate, -1)
    account(to, rate, 1)
    moves.push({ partition, to })
  }
  return moves
}

export class CallCounts {
  #counts = new Map<string, number>()

  add(partition: string, calls = 1): void {
    this.#counts.set(partition, (this.#counts.get(partition) ?? 0) + calls)
  }

  /** Returns the calls of each partition and starts again from zero. */
  take(): Map<string, number> {
    const counts = this.#counts
    this.#counts = new Map()
    return counts
  }
}

/** Turns the calls and log positions of partitions into smoothed rates. */
export class PartitionRates {
  /** The calls and entries per second of all partitions, in the latest sample. */
  total = 0
  readonly calls = new CallCounts()
  #latest = new Map<string, { position: number; rate: number }>()

  /** Ends a sample of the given length. A position is 0 while its replica is closed. */
  sample(positions: Iterable<[partition: string, position: number]>, seconds: number): void {
    const calls = this.calls.take()
    const previous = this.#latest
    this.#latest = new Map()
    this.total = 0
    for (const [partition, position] of positions) {
      const before = previous.get(partition)
      const entries = before?.position ? Math.max(0, position - before.position) : 0
      const rate = (entries + (calls.get(partition) ?? 0)) / seconds
      this.total += rate
      this.#latest.set(partition, { position, rate: (rate + 2 * (before?.rate ?? rate)) / 3 })
    }
  }

  of(partition: string): number {
    return this.#latest.get(partition)?.rate ?? 0
  }

  /** The number of processes beyond which the busiest partition would be the limit. */
  get usefulProcesses(): number {
    const rates = [...this.#latest.values()].map(({ rate }) => rate)
    const highest = rates.reduce((a, b) => Math.max(a, b), 1)
    return Math.round(rates.reduce((a, b) => a + b, 0) / highest)
  }
}
