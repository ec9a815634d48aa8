/** Detects that a file's pages are coming from a slow disk instead of from memory. */

/** Reads that are faster than this cost little more than a round trip to another thread. */
const SLOW_MS = 0.5
/** A file is cold when slow reads add up to WAIT_MS within a window. Occasional ones are cheaper than prefetching. */
const WAIT_MS = 25
const WINDOW_MS = 1000
/** Entries whose pages are cached are applied several times faster than this. */
const APPLIED_BYTES_PER_MS = 20_000
/** A cold file is warm again after this time and this many fast prefetches in a row. */
const COLD_MS = 5000
const FAST_PREFETCHES = 200

export class SlowReads {
  readonly #blocksRead: () => number
  #blocks: number
  #wasSlow = false
  #windowEnd = 0
  #waitedMs = 0
  #coldUntil = 0
  #missingProofs = 0

  /** `blocksRead` counts the blocks that the process has read from storage devices. */
  constructor(blocksRead = () => process.resourceUsage().fsRead) {
    this.#blocksRead = blocksRead
    this.#blocks = blocksRead()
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

  /** Treats the file as cold until prefetches show otherwise. */
  assumeCold(): void {
    this.#missingProofs = FAST_PREFETCHES
  }

  /** Notes the duration of a query that a thread has run. */
  observePrefetch(ms: number): void {
    this.observe(ms)
    if (!this.isCold) return
    if (ms >= SLOW_MS && this.#wasSlow) this.assumeCold()
    else this.#missingProofs -= 1
  }

  /** Notes a statement's duration. A busy CPU also makes statements slow, so two in a row must coincide with I/O. */
  observe(ms: number): void {
    if (ms < SLOW_MS) return
    const blocks = this.#blocksRead()
    const isSlow = blocks > this.#blocks
    if (isSlow && this.#wasSlow) this.#addWait(ms)
    this.#blocks = blocks
    this.#wasSlow = isSlow
  }

  /** Runs `apply`, which applies `bytes` of entries, and notes the time that their size does not explain. */
  observeApply(bytes: number, apply: () => void): void {
    const start = performance.now()
    apply()
    this.observe(performance.now() - start - bytes / APPLIED_BYTES_PER_MS)
  }

  #addWait(ms: number): void {
    const now = performance.now()
    if (now > this.#windowEnd) {
      this.#windowEnd = now + WINDOW_MS
      this.#waitedMs = 0
    }
    this.#waitedMs += ms
    if (this.#waitedMs >= WAIT_MS) this.markCold()
  }
}
