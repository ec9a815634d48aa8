/** Detects that a file's pages are coming from a slow disk instead of from memory. */
import { readByThisThread } from './device-reads.ts'

/** Reads that are faster than this cost little more than a round trip to another thread. */
export const SLOW_MS = 0.5
/** A file is cold when slow reads add up to WAIT_MS within a window. Occasional ones are cheaper than threads. */
const WAIT_MS = 25
/** In a cold file the request thread should not wait at all. If it does, then pages that count as recent are gone. */
const COLD_WAIT_MS = 3
const WINDOW_MS = 1000
/** Entries whose pages are cached are applied several times faster than this. */
const APPLIED_BYTES_PER_MS = 20_000
/** A cold file is warm again after this time and this many fast reads in a row. */
const COLD_MS = 5000
const FAST_READS = 200

export class SlowReads {
  /** Is called when the request thread has waited for the disk too long. */
  onWaited: () => void = () => {}
  readonly #deviceReads: () => number
  #statements = new Waits()
  readonly #threads = new Waits()
  #count: number
  #wasDevice = false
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

  /** Treats the file as cold until the threads' reads show otherwise. */
  assumeCold(): void {
    this.#missingProofs = FAST_READS
  }

  /** Notes the time for which a thread's read has waited for a device. */
  observeThread(ms: number): void {
    if (ms < SLOW_MS) this.#missingProofs -= 1
    else if (this.#threads.addUp(ms) >= WAIT_MS) this.markCold()
    else if (this.isCold) this.assumeCold()
  }

  /** Notes a statement's duration. A busy CPU also makes statements slow, so two in a row must coincide with I/O. */
  observe(ms: number): void {
    if (ms < SLOW_MS) return
    const [before, wasDevice] = [this.#count, this.#wasDevice]
    this.#count = this.#deviceReads()
    this.#wasDevice = this.#count > before
    if (!wasDevice || !this.#wasDevice || this.#statements.addUp(ms) < (this.isCold ? COLD_WAIT_MS : WAIT_MS)) return
    this.#statements = new Waits()
    this.markCold()
    this.onWaited()
  }

  /** Runs `apply`, which applies `bytes` of entries, and notes the time that their size does not explain. */
  observeApply(bytes: number, apply: () => void): void {
    const start = performance.now()
    apply()
    this.observe(performance.now() - start - bytes / APPLIED_BYTES_PER_MS)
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
