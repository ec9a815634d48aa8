/** Counts and logs what RocksDB reports from its background threads: write stalls, and failed flushes or compactions. */
import type { Logger } from '../../../../base/logger.ts'
import type { Handle } from './handle.ts'

/** A process logs each kind at most this often. The metrics count all. */
const LOG_MS = 60_000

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
    handle.rocks.on('writeStall', (_family: string, _before: string, writes: string) => {
      handle.mayBeStalled = true
      if (this.#count('writeStalls'))
        this.#logger.warn({ folder, writes }, 'a write stall: RocksDB holds back writes until its compactions catch up')
    })
    handle.rocks.on('error', (error: Error) => this.failed(folder, error))
  }

  /** The partition's next commit meets the same error if it lasts, and the store's rules apply to it then. */
  failed(folder: string, err: unknown): void {
    if (this.#count('backgroundErrors')) this.#logger.warn({ err, folder }, 'a background write of RocksDB failed')
  }

  /** Returns whether a log line is due. */
  #count(kind: keyof Incidents['counts']): boolean {
    this.counts[kind] += 1
    if (performance.now() - this.#loggedAt[kind] < LOG_MS) return false
    this.#loggedAt[kind] = performance.now()
    return true
  }
}
