/**
 * Converts the SQLite file of an earlier version before its replica opens, one file of the process at a time. It stores
 * no progress: the old file is deleted only when the verified store is durable under its final name (INV-V2), and an
 * interrupted conversion starts again.
 */
import pLimit from 'p-limit'
import { abortable } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import { reserveOf } from '../../../base/files/filesystem.ts'
import type { Logger } from '../../../base/logger.ts'
import { Converter } from '../../../engine/store/conversion/converter.ts'
import type { AppliedState } from '../../../engine/store/rows.ts'
import type { ConversionReport } from '../../state/reports/replica-reports.ts'
import { NoRoom, type PartitionStores } from './partition-stores.ts'

/**
 * A conversion needs this multiple of the file's size, and room for a compaction of the new files up to the limit. It may
 * use half of the disk's reserve.
 */
const SPACE = { files: 1.25, compaction: 0.75 }
const MAX_COMPACTION_BYTES = 1024 ** 3
/** The progress of a long conversion is logged this often. */
const PROGRESS_MS = 10_000
/** The delay after a failure doubles up to the limit, because an attempt may copy a whole file. */
const RETRY_MS = 2000
const MAX_RETRY_MS = 600_000

/** A conversion has failed although the old file is intact. It concerns one partition, and is tried again. */
export class NotConverted extends Error {}

export type ConversionDeps = { stores: PartitionStores; clock: Clock; logger: Logger }

type Pending = { share?: number; failure?: { error: Error; delayMs: number; retryAt: number } }

export class Conversion {
  /** The bytes of rows that were copied or verified. */
  bytes = 0
  failures = 0
  readonly #deps: ConversionDeps
  readonly #converter = new Converter()
  readonly #inTurn = pLimit(1)
  readonly #pending = new Map<string, Pending>()

  constructor(deps: ConversionDeps) {
    this.#deps = deps
  }

  /** The number of files that are waiting for their conversion. */
  get remaining(): number {
    return this.#pending.size
  }

  /** Returns undefined unless the partition's file is waiting for its conversion. */
  report(partition: string): ConversionReport | undefined {
    const pending = this.#pending.get(partition)
    if (!pending) return undefined
    const { share, failure } = pending
    return { ...(share !== undefined && { share }), ...(failure && { failure: failure.error.message }) }
  }

  /**
   * Resolves when the partition has no SQLite file any more. Errors: FatalError if that is damaged, too new or another
   * partition's; NotConverted; the signal's reason.
   */
  async run(partition: string, signal: AbortSignal): Promise<void> {
    const { stores, clock } = this.#deps
    if (!(await stores.hasSqliteFile(partition))) return void this.#pending.delete(partition)
    const pending = this.#pending.get(partition) ?? {}
    if (!this.#pending.has(partition))
      signal.addEventListener('abort', () => this.#pending.delete(partition), { once: true })
    this.#pending.set(partition, pending)
    if (pending.failure && pending.failure.retryAt > clock.monotonic()) throw pending.failure.error
    await stores.measure([partition])
    const [entered, left] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    void this.#inTurn(() => {
      entered.resolve()
      return left.promise
    })
    try {
      await abortable(signal, entered.promise)
      await this.#convert(partition, pending, signal)
      this.#pending.delete(partition)
    } catch (error) {
      throw signal.aborted ? signal.reason : this.#failed(pending, error as Error)
    } finally {
      pending.share = undefined
      left.resolve()
      if (this.#inTurn.pendingCount === 0) await this.#converter.close()
    }
  }

  async #convert(partition: string, pending: Pending, signal: AbortSignal): Promise<void> {
    const { stores, clock, logger } = this.#deps
    const from = stores.sqlitePath(partition)
    const old = await this.#converter.inspect(from, partition)
    if (await this.#keepsStore(partition, old)) return
    const bytes = (await stores.fileSystem.size(from))! + ((await stores.fileSystem.size(`${from}-wal`)) ?? 0)
    await this.#checkRoom(Math.ceil(SPACE.files * bytes + Math.min(SPACE.compaction * bytes, MAX_COMPACTION_BYTES)))
    const job = { partition, from, to: stores.converting(partition) }
    const start = clock.monotonic()
    try {
      for (let loggedAt = start; ; ) {
        signal.throwIfAborted()
        const step = await this.#converter.step(job)
        this.bytes += step.bytes
        pending.share = step.share
        if (step.isDone) break
        await this.#checkRoom(0)
        if (clock.monotonic() < loggedAt + PROGRESS_MS) continue
        loggedAt = clock.monotonic()
        const percent = Math.floor(100 * step.share)
        logger.info({ partition, bytes, percent, remaining: this.remaining }, 'converting a partition file')
      }
      await stores.install(job.to, stores.path(partition))
    } finally {
      await this.#converter.end().finally(() => stores.fileSystem.remove(job.to))
    }
    await stores.deleteStore(from)
    const ms = Math.round(clock.monotonic() - start)
    logger.info({ partition, bytes, ms, remaining: this.remaining - 1 }, 'a partition file was converted')
  }

  /**
   * A store and a SQLite file both exist after a crash just before the file's deletion, or after an earlier version has
   * run on this folder again. The further one is used, and the other is kept unless it adds nothing.
   */
  async #keepsStore(partition: string, old: AppliedState): Promise<boolean> {
    const { stores, clock, logger } = this.#deps
    const [path, from] = [stores.path(partition), stores.sqlitePath(partition)]
    if (!(await stores.fileSystem.exists(path))) return false
    const own = await stores.inspect(path, partition)
    if (old.position === 0 || (own.position === old.position && own.chain === old.chain)) {
      // The store's name must be durable before the file goes.
      await stores.syncFolder()
      await stores.deleteStore(from)
      return true
    }
    const isAhead = own.position > old.position
    const kept = await stores.rename(isAhead ? from : path, `.replaced-${clock.now()}`)
    logger.warn({ partition, path: kept }, 'two versions have left files of this partition; the older one is kept here')
    return isAhead
  }

  async #checkRoom(needed: number): Promise<void> {
    const { size, free } = await this.#deps.stores.space()!
    if (free - reserveOf(size) / 2 < needed)
      throw new NoRoom(
        `the disk has too little room to convert a partition file${needed ? `, which needs ${needed} bytes` : ''}`,
      )
  }

  #failed(pending: Pending, cause: Error): Error {
    const delayMs = Math.min(MAX_RETRY_MS, 2 * (pending.failure?.delayMs ?? RETRY_MS / 2))
    const error = cause instanceof FatalError ? cause : new NotConverted(`${cause.message}; the old file is kept`)
    // Checking for room is cheap, so it is repeated soon.
    const retryAt =
      this.#deps.clock.monotonic() + (cause instanceof NoRoom && pending.share === undefined ? RETRY_MS : delayMs)
    pending.failure = { error, delayMs, retryAt: cause instanceof FatalError ? 0 : retryAt }
    this.failures += 1
    return error
  }
}
