/**
 * Detects that a database's ranges are slow as a whole, usually because they come from the disk. The binding can tell
 * that in advance for a key, but not for a range, and a range that is in memory costs about twice as much on another
 * thread. slow-spans.ts covers slow parts of a database.
 */
import { readByThisThread } from './device-reads.ts'

/** Reads that are faster than this cost little more than a round trip to another thread. */
export const SLOW_MS = 0.5
/** A database is cold when slow reads add up to WAIT_MS within a window. Occasional ones are cheaper than threads. */
const WAIT_MS = 25
const WINDOW_MS = 1000
/** A cold database is warm again after this time and this many fast reads in a row. */
const COLD_MS = 5000
const FAST_READS = 200

export class SlowReads {
  readonly #deviceReads: () => number
  #direct = new Waits()
  readonly #threads = new Waits()
  #count: number
  #wasDevice = false
  #wasWasteful = false
  #coldUntil = 0
  #missingProofs = 0

  /** `deviceReads` grows when the request thread reads from a storage device. */
  constructor(deviceReads = readByThisThread) {
    this.#deviceReads = deviceReads
    this.#count = deviceReads()
  }

  /** Whether reads are likely to wait for the disk. */
  get isCold(): boolean {
    if (this.#coldUntil !== 0 && performance.now() > this.#coldUntil) this.#coldUntil = 0
    return this.#coldUntil !== 0 || this.#missingProofs > 0
  }

  markCold(): void {
    this.#coldUntil = performance.now() + COLD_MS
    this.assumeCold()
  }

  /** Treats the database as cold until the threads' reads show otherwise. */
  assumeCold(): void {
    this.#missingProofs = FAST_READS
  }

  /** Notes the time for which a thread's read has waited for a device, or has wasted otherwise. */
  observeThread(ms: number): void {
    if (ms < SLOW_MS) this.#missingProofs -= 1
    else if (this.#threads.addUp(ms) >= WAIT_MS) this.markCold()
    else if (this.isCold) this.assumeCold()
  }

  /**
   * Notes a read of the request thread, of which its rows do not explain `wastedMs`. A busy CPU also makes a read slow.
   * So it counts only if the previous read was wasteful too, or if it and the previous slow one coincide with I/O.
   */
  observe(ms: number, wastedMs = 0): void {
    const wasWasteful = this.#wasWasteful
    this.#wasWasteful = wastedMs >= SLOW_MS
    if (ms < SLOW_MS) return
    const [before, wasDevice] = [this.#count, this.#wasDevice]
    this.#count = this.#deviceReads()
    this.#wasDevice = this.#count > before
    const counts = (wasDevice && this.#wasDevice) || (wasWasteful && this.#wasWasteful)
    if (!counts || this.#direct.addUp(ms) < WAIT_MS) return
    this.#direct = new Waits()
    this.markCold()
  }
}

class Waits {
  #windowEnd = 0
  #waitedMs = 0

  /** Notes a wait, and returns the total of the current window. */
  addUp(ms: number): number {
    const now = performance.now()
    if (now > this.#windowEnd) {
      this.#windowEnd = now + WINDOW_MS
      this.#waitedMs = 0
    }
    this.#waitedMs += ms
    return this.#waitedMs
  }
}
