/** Counts and logs what RocksDB reports from its background threads: write stalls, and failed flushes or compactions. */
import type { Logger } from '../../../../base/logger.ts'
import type { Handle } from './handle.ts'

/** A process logs each kind at most this often. The metrics count all. */
const LOG_MS = 60_000
/** A shorter stall is only counted. */
const NOTICEABLE_MS = 1000

export class Incidents {
  readonly counts = { writeStalls: 0, backgroundErrors: 0 }
  readonly #logger: Logger
  readonly #loggedAt = { writeStalls: Number.NEGATIVE_INFINITY, backgroundErrors: Number.NEGATIVE_INFINITY }

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** The listeners end with the handle. */
  watch(handle: Handle): void {
    const { folder } = handle.opening
    const logIfStalled = () => {
      if (!Atomics.load(handle.isClosing, 0) && handle.isStalled && this.#isDue('writeStalls'))
        this.#logger.warn({ folder }, 'a write stall: RocksDB holds back writes until its compactions catch up')
    }
    handle.rocks.on('writeStall', () => {
      handle.mayBeStalled = true
      this.counts.writeStalls += 1
      setTimeout(logIfStalled, NOTICEABLE_MS).unref()
    })
    handle.rocks.on('error', (error: Error) => this.failed(folder, error))
  }

  /** The partition's next commit meets the same error if it lasts, and the store's rules apply to it then. */
  failed(folder: string, err: unknown): void {
    this.counts.backgroundErrors += 1
    if (this.#isDue('backgroundErrors')) this.#logger.warn({ err, folder }, 'a background write of RocksDB failed')
  }

  #isDue(kind: keyof Incidents['counts']): boolean {
    if (performance.now() - this.#loggedAt[kind] < LOG_MS) return false
    this.#loggedAt[kind] = performance.now()
    return true
  }
}
