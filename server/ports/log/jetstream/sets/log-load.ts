/** Measures what one log asks of NATS, and plans the moves that even out the sets of servers. */

/** NATS stores about this much with each entry, in the stream and in its Raft log. */
const OVERHEAD_BYTES = 256
/** The weight of the latest round in a rate. */
const SMOOTHING = 0.3
/** A set is relieved if it has this many times the mean load, and this many bytes per second more than another. */
const TOLERANCE = 1.05
const LEAST_GAP = 8 * 1024
/** A log that makes up more of the gap would only turn it around. */
const MOST_OF_GAP = 0.75
const MAX_MOVES = 8

/** `slowMs` is the total duration of the slow appends. */
export type Round = { appends: number; slow: number; slowMs: number }

export class LogLoad {
  /** The smoothed bytes per second. It is undefined until this process has led the log for a whole round. */
  rate: number | undefined
  /** Appends that take longer count as slow. */
  slowAfterMs = Number.POSITIVE_INFINITY
  #round = { bytes: 0, appends: 0, slow: 0, slowMs: 0 }
  #wasLed = false

  record(bytes: number, ms: number): void {
    this.#round.bytes += bytes + OVERHEAD_BYTES
    this.#round.appends += 1
    if (ms <= this.slowAfterMs) return
    this.#round.slow += 1
    this.#round.slowMs += ms
  }

  /** Updates the rate, and returns the counts of the round. */
  endRound(ms: number, isLed: boolean): Round {
    const round = this.#round
    const rate = (1000 * round.bytes) / ms
    this.rate = isLed && this.#wasLed ? SMOOTHING * rate + (1 - SMOOTHING) * (this.rate ?? rate) : undefined
    this.#wasLed = isLed
    this.#round = { bytes: 0, appends: 0, slow: 0, slowMs: 0 }
    return round
  }
}

export type PlacedLog = { name: string; set: number; rate: number }
export type Move = PlacedLog & { to: number }

/**
 * `loads` has the bytes per second of each open set, from all processes. Every move lowers the sum of their squares, so
 * steady loads come to rest.
 */
export function planMoves(loads: Map<number, number>, movable: PlacedLog[]): Move[] {
  const planned = new Map(loads)
  const mean = [...loads.values()].reduce((sum, load) => sum + load, 0) / loads.size
  const candidates = new Set(movable.filter(({ set }) => loads.has(set)))
  const moves: Move[] = []
  while (moves.length < MAX_MOVES && candidates.size > 0) {
    const [to, least] = [...planned].reduce((a, b) => (b[1] < a[1] ? b : a))
    const gainOf = ({ set, rate }: PlacedLog) => {
      const load = planned.get(set)!
      const gap = load - least
      // Logs that are almost idle would be moved without effect.
      const helps = rate <= MOST_OF_GAP * gap && rate >= OVERHEAD_BYTES
      return load > TOLERANCE * mean && gap > LEAST_GAP && helps ? rate * (gap - rate) : 0
    }
    const best = [...candidates].reduce((a, b) => (gainOf(b) > gainOf(a) ? b : a))
    if (gainOf(best) === 0) break
    candidates.delete(best)
    planned.set(best.set, planned.get(best.set)! - best.rate).set(to, least + best.rate)
    moves.push({ ...best, to })
  }
  return moves
}
