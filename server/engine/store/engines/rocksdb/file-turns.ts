/**
 * Lets one database at a time be opened or closed. The request thread's own handles then never wait for a lock that the
 * binding holds while it uses the disk. Openings for a read are quick and a request waits for them, so they alternate
 * with the others instead of queueing behind them.
 */

/** An opening or closing that takes longer is waiting for the disk. */
const SLOW_TURN_MS = 2000

export type TurnKind = 'read' | 'other'

export class FileTurns {
  readonly #waiting: Record<TurnKind, (() => void)[]> = { read: [], other: [] }
  #startedAt: number | undefined

  /** Whether those who wait do so only because others came first. */
  get isAdvancing(): boolean {
    return this.#startedAt !== undefined && performance.now() - this.#startedAt < SLOW_TURN_MS
  }

  async run<T>(kind: TurnKind, work: () => Promise<T>): Promise<T> {
    const isTaken = this.#startedAt !== undefined
    if (isTaken) await new Promise<void>(resolve => this.#waiting[kind].push(resolve))
    this.#startedAt = performance.now()
    try {
      return await work()
    } finally {
      const next = this.#waiting[kind === 'read' ? 'other' : 'read'].shift() ?? this.#waiting[kind].shift()
      if (next) next()
      else this.#startedAt = undefined
    }
  }
}
