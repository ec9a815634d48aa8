/**
 * Up to version 0.3, a partition was the SQLite file `<partition>.db`. This converts those of a folder, one at a time.
 *
 * INV-V2  A SQLite file is deleted only when its verified store is durable under its final name.
 *
 * No progress is stored, so an interrupted conversion begins its file again.
 */
import { join } from 'node:path'
import { systemClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { systemFiles as files, reserveOf } from '../../base/files/filesystem.ts'
import type { Logger } from '../../base/logger.ts'
import type { Engine } from '../../engine/store/engines/engine.ts'
import { createCheckpointFile } from '../../engine/store/engines/rocksdb/folder.ts'
import { isDamage } from '../../engine/store/failure.ts'
import type { AppliedState } from '../../engine/store/rows.ts'
import { Store } from '../../engine/store/store.ts'
import { Converter } from './converter.ts'

/** The suffixes of the files that belong to a SQLite file. It goes first, because it would be older without its WAL. */
const PARTS = ['', '-wal', '-shm']
const CONVERTING = '.converting'
/**
 * A conversion needs this multiple of the file's size, and room for a compaction of the new files up to the limit. It may
 * use half of the disk's reserve.
 */
const SPACE = { files: 1.25, compaction: 0.75 }
const MAX_COMPACTION_BYTES = 1024 ** 3
/** The progress of a long conversion is logged this often. */
const PROGRESS_MS = 10_000

type Deps = { folder: string; engine: Engine; logger: Logger }

/** Errors: FatalError, after which every file that is not converted is intact. */
export async function convertFolder(deps: Deps): Promise<void> {
  const { folder } = deps
  const names = await files.list(folder)
  const partitionsWith = (suffix: string) => names.flatMap(name => (name.slice(36) === suffix ? name.slice(0, 36) : []))
  for (const name of names) if (name.endsWith(CONVERTING)) await files.remove(join(folder, name))
  // The file of a stopped replica is deleted with its table only under this name.
  for (const partition of partitionsWith('.db.stopped'))
    await moveInto(join(folder, `${partition}.stopped`), join(folder, `${partition}.db.stopped`))
  const conversion = new FolderConversion(deps)
  try {
    const partitions = partitionsWith('.db')
    for (const [i, partition] of partitions.entries()) await conversion.run(partition, partitions.length - i - 1)
  } finally {
    await conversion.converter.close()
  }
}

class FolderConversion {
  readonly converter = new Converter()
  readonly #deps: Deps

  constructor(deps: Deps) {
    this.#deps = deps
  }

  async run(partition: string, remaining: number): Promise<void> {
    const path = join(this.#deps.folder, partition)
    try {
      const old = await this.converter.inspect(`${path}.db`, partition)
      if (!(await this.#keepsStore(path, partition, old))) await this.#convert(path, partition, remaining)
    } catch (error) {
      if (isDamage(error)) return this.#keepDamaged(path, partition, error as Error)
      if (error instanceof FatalError) throw error
      const { message } = error as Error
      throw new FatalError(
        `${path}.db cannot be converted: ${message}. The file is intact, and a new start tries again.`,
      )
    }
  }

  async #convert(path: string, partition: string, remaining: number): Promise<void> {
    const { folder, logger } = this.#deps
    const job = { partition, from: `${path}.db`, to: path + CONVERTING }
    const bytes = (await files.size(job.from))! + ((await files.size(`${job.from}-wal`)) ?? 0)
    const needed = Math.ceil(SPACE.files * bytes + Math.min(SPACE.compaction * bytes, MAX_COMPACTION_BYTES))
    const { size, free } = await files.space(folder)
    const lacking = Math.ceil(needed + reserveOf(size) / 2 - free)
    if (lacking > 0) throw new Error(`the disk needs ${lacking} more free bytes`)
    const start = systemClock.monotonic()
    try {
      for (let loggedAt = start; ; ) {
        const { share, isDone } = await this.converter.step(job)
        if (isDone) break
        if (systemClock.monotonic() < loggedAt + PROGRESS_MS) continue
        loggedAt = systemClock.monotonic()
        logger.info({ partition, bytes, percent: Math.floor(100 * share), remaining }, 'converting a partition file')
      }
      await files.rename(job.to, path)
    } finally {
      await this.converter.end().finally(() => files.remove(job.to))
    }
    await this.#deleteFile(path)
    const ms = Math.round(systemClock.monotonic() - start)
    logger.info({ partition, bytes, ms, remaining }, 'a partition file was converted')
  }

  /**
   * A store and a SQLite file both exist after a crash just before the file's deletion, or after the old version has
   * run on this folder again. The further one is used, and the other is kept unless it adds nothing.
   */
  async #keepsStore(path: string, partition: string, old: AppliedState): Promise<boolean> {
    const { engine, logger } = this.#deps
    if (!(await files.exists(path))) return false
    const store = await Store.open(engine, path, partition).catch(error => {
      if (!isDamage(error)) throw error
    })
    const own = store?.reader.state()
    await store?.abandon()
    if (own && (old.position === 0 || (own.position === old.position && own.chain === old.chain))) {
      await this.#deleteFile(path)
      return true
    }
    const isAhead = own !== undefined && own.position > old.position
    const kept = `${path}.replaced-${systemClock.now()}`
    await (isAhead ? moveInto(kept, `${path}.db`) : files.rename(path, kept))
    logger.warn({ partition, path: kept }, 'two versions have left files of this partition; the older one is kept here')
    return isAhead
  }

  /** The store's name must be durable before the file goes. */
  async #deleteFile(path: string): Promise<void> {
    await files.syncFolder(this.#deps.folder)
    for (const part of PARTS) await files.remove(`${path}.db${part}`)
  }

  /**
   * Puts a damaged file into a store that has lost its rows. Like any damaged store, it stops only its own replica, is
   * rebuilt from another one, and is deleted with its table.
   */
  async #keepDamaged(path: string, partition: string, err: Error): Promise<void> {
    if (!(await files.exists(path))) {
      await files.makeFolder(path + CONVERTING)
      await createCheckpointFile(path + CONVERTING, partition, 1)
      await files.rename(path + CONVERTING, path)
    }
    await moveInto(path, `${path}.db`)
    this.#deps.logger.error({ err, partition, path }, 'a partition file is damaged; it is kept in this folder')
  }
}

async function moveInto(folder: string, file: string): Promise<void> {
  await files.makeFolder(folder)
  for (const part of PARTS)
    if (await files.exists(file + part)) await files.rename(file + part, join(folder, `partition.db${part}`))
}
