/**
 * INV-F2  After a failed sync, a file is not checkpointed until it has been closed and recovered.
 *
 * Linux reports a failed write-back once, and marks the pages as clean. Later syncs succeed, and reads return the new
 * bytes only until the pages are evicted. SQLite verifies the WAL's checksums in recovery but not in a checkpoint, which
 * would therefore copy lost frames into the file.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { isFailedSync, SyncFailed } from './failure.ts'

const STEP_BYTES = 1024 * 1024

export class WalSyncs {
  readonly #failures = new Map<string, SyncFailed>()
  readonly #running = new Map<string, Promise<unknown>>()

  /**
   * Runs work that syncs the file or its WAL. Calls for one file take turns, because a sync can succeed while another
   * one is still on its way to report the loss. Errors: SyncFailed, also of an earlier call; those of `work`.
   */
  run<T>(path: string, work: () => Promise<T>): Promise<T> {
    const attempt = async () => {
      this.check(path)
      try {
        return await work()
      } catch (error) {
        if (isFailedSync(error)) this.#failures.set(path, new SyncFailed(path, error as Error))
        throw this.#failures.get(path) ?? error
      }
    }
    const result = this.#running.get(path)?.then(attempt) ?? attempt()
    const ended: Promise<unknown> = Promise.allSettled([result]).then(
      () => this.#running.get(path) === ended && this.#running.delete(path),
    )
    this.#running.set(path, ended)
    return result
  }

  /** Errors: SyncFailed. */
  check(path: string): void {
    const failure = this.#failures.get(path)
    if (failure) throw failure
  }

  /** Waits for the running syncs, and returns whether any has failed. */
  async hasFailed(path: string): Promise<boolean> {
    await this.#running.get(path)
    return this.#failures.has(path)
  }

  /**
   * Writes the WAL of a closed file over itself and syncs it, so that SQLite's recovery verifies what the disk holds.
   * Recovery keeps the commits before the first lost frame, which include all that an earlier checkpoint has copied.
   * Every leftover WAL is treated so, because the process that saw a sync fail may have ended. Errors: those of the disk.
   */
  async recover(path: string): Promise<void> {
    await withWal(path, async file => {
      const buffer = Buffer.allocUnsafe(STEP_BYTES)
      for (let at = 0; ; ) {
        const { bytesRead } = await file.read(buffer, 0, STEP_BYTES, at)
        if (bytesRead === 0) return file.datasync()
        at += (await file.write(buffer, 0, bytesRead, at)).bytesWritten
      }
    })
    this.#failures.delete(path)
  }
}

/**
 * Does nothing without a WAL, which SQLite deletes only after a complete checkpoint. Closing a descriptor drops the
 * process's POSIX locks on that file, but SQLite holds none on the WAL.
 */
export async function withWal(path: string, work: (file: FileHandle) => Promise<void>): Promise<void> {
  const file = await open(`${path}-wal`, 'r+').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error
  })
  if (file) await work(file).finally(() => file.close())
}
