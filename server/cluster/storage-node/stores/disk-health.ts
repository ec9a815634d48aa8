/**
 * Tracks whether the node's disk accepts writes. While it does not, the node leads only partitions without other
 * replicas, and its followers wait. A periodic probe detects the recovery.
 */

import { join } from 'node:path'
import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { FileSystem } from '../../../base/files/filesystem.ts'
import type { Logger } from '../../../base/logger.ts'
import { isDiskFailure } from '../../../engine/store/failure.ts'

const INTERVAL_MS = 1000
/** The probe is about as large as a commit. A disk with less free space counts as full. */
const PROBE_BYTES = 1024 * 1024
const SMALL_PROBE_BYTES = 4096
const PROBE = '.probe'

export type DiskHooks = {
  failed(): void
  recovered(): void
}

export class DiskHealth {
  readonly #folder: string | undefined
  readonly #fileSystem: FileSystem
  readonly #logger: Logger
  readonly #hooks: DiskHooks
  #failure: Error | undefined
  #stopped = false
  readonly #periodic: Periodic

  /** `folder` is undefined for in-memory partitions. */
  constructor(folder: string | undefined, fileSystem: FileSystem, clock: Clock, logger: Logger, hooks: DiskHooks) {
    this.#fileSystem = fileSystem
    this.#folder = folder
    this.#logger = logger
    this.#hooks = hooks
    this.#periodic = new Periodic(clock, INTERVAL_MS, () => this.#probe())
  }

  get isFailing(): boolean {
    return this.#failure !== undefined
  }

  get failure(): Error | undefined {
    return this.#failure
  }

  /** Returns whether the disk caused the error, and marks the disk as failing if so. */
  reportError(error: Error): boolean {
    if (!isDiskFailure(error)) return false
    if (this.#failure || this.#stopped) return true
    this.#failure = error
    this.#logger.error(
      { err: error, folder: this.#folder },
      'the disk refuses writes, so this node gives up leadership; no data is lost. Free space or enlarge the disk',
    )
    this.#hooks.failed()
    this.#periodic.start()
    return true
  }

  /** Writes and syncs a small file, so that the caller can measure the disk. A failing disk is left alone. */
  async touch(): Promise<void> {
    if (!this.#failure && !this.#stopped) await this.#takesWrites(SMALL_PROBE_BYTES)
  }

  stop(): void {
    this.#stopped = true
    this.#periodic.stop()
  }

  async #probe(): Promise<void> {
    if (!(await this.#takesWrites(PROBE_BYTES)) || this.#stopped) return
    this.#periodic.stop()
    this.#failure = undefined
    this.#logger.warn({ folder: this.#folder }, 'the disk accepts writes again')
    this.#hooks.recovered()
  }

  async #takesWrites(bytes: number): Promise<boolean> {
    if (this.#folder === undefined) return true
    const path = join(this.#folder, PROBE)
    try {
      await this.#fileSystem.write(path, probe(bytes))
      return true
    } catch {
      // The stores meet the same failure, and report it.
      return false
    } finally {
      // The next probe overwrites a file that stays.
      await this.#fileSystem.remove(path).catch(() => {})
    }
  }
}

async function* probe(bytes: number): AsyncIterable<Uint8Array> {
  yield Buffer.alloc(bytes, 1)
}
