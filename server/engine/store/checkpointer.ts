/** Does the work on partition files that waits for the disk, so that the request thread does not. See README.md. */

import { Thread } from '../../base/thread.ts'
import { type Disk, DiskThreads } from './disk-threads.ts'
import { FileCopies } from './file-copies.ts'
import { defineChecksum } from './layout/checksums.ts'
import { type FileSetup, fileMethods } from './thread-methods.ts'
import { WalSyncs, withWal } from './wal-syncs.ts'

/** After a method has thrown SyncFailed, the file can only be closed and opened again. */
export interface Checkpointer {
  /** This is absent if there is no disk to wait for. */
  readonly disk?: Disk
  /** Copies the WAL into the file without blocking the writer. Returns whether all commits are durable now. */
  checkpoint(path: string): Promise<boolean>
  /** Starts a fully copied WAL from its beginning, holding the write lock meanwhile. `truncate` frees its space. */
  restartWal(path: string, truncate: boolean): Promise<void>
  /** Writes a consistent copy of the committed state to a new file. It reads all pages in their order. */
  copy(path: string, to: string): Promise<void>
  /** Like `copy`, but writes the rows anew, so that no bytes of earlier rows remain. It reads pages at random. */
  compact(path: string, to: string): Promise<void>
  /** Syncs the WAL, so that the next checkpoint has less to sync at once. */
  flush(path: string): Promise<void>
  /**
   * Runs `work`, which opens or closes a store, while a thread keeps the file open. SQLite leaves recovery to a file's
   * first connection, and the final checkpoint to its last. With `setup`, the thread also creates or upgrades the file.
   * A store that may be in use afterwards passes `isOpen`, which tells whether it has the file open.
   */
  whileOpen<T>(path: string, work: () => T, setup?: FileSetup, isOpen?: () => boolean): Promise<T>
  close(): Promise<void>
}

/** Each kind of work has its own thread, so that a copy of several minutes delays neither checkpoints nor reads. */
export class ThreadCheckpointer implements Checkpointer {
  readonly disk = new DiskThreads()
  readonly #checkpoints = new Thread(fileMethods, defineChecksum)
  readonly #copies = new FileCopies()
  readonly #files = new Thread(fileMethods, defineChecksum)
  readonly #syncs = new WalSyncs()
  #connections = 0

  checkpoint(path: string): Promise<boolean> {
    return this.#syncs.run(path, () => this.#checkpoints.call('checkpoint', path))
  }

  restartWal(path: string, truncate: boolean): Promise<void> {
    return this.#syncs.run(path, () => this.#checkpoints.call('restartWal', path, truncate))
  }

  copy(path: string, to: string): Promise<void> {
    return this.#copies.copy(path, to).then(() => this.#syncs.check(path))
  }

  compact(path: string, to: string): Promise<void> {
    return this.#copies.compact(path, to).then(() => this.#syncs.check(path))
  }

  flush(path: string): Promise<void> {
    return this.#syncs.run(path, () => withWal(path, file => this.disk.watchSync(file.datasync())))
  }

  async whileOpen<T>(path: string, work: () => T, setup?: FileSetup, isOpen?: () => boolean): Promise<T> {
    await this.disk.release(path)
    if (setup && !isOpen) await this.#syncs.recover(path)
    // SQLite does not report a sync that fails while it closes an idle file, so that sync must have nothing to lose.
    if (!setup && isOpen) await this.flush(path)
    const isUnsynced = await this.#syncs.hasFailed(path)
    const id = ++this.#connections
    const close = () => this.#files.call('close', id)
    if (isUnsynced) await this.#files.call('preventCheckpoint', id, path)
    // If the file is unusable, `work` meets the same error and explains it.
    else await this.#files.call('open', id, path, setup).catch(close)
    await this.disk.probe(path)
    try {
      return work()
    } finally {
      await close()
      if (!isOpen) await this.disk.closed(path)
      else if (!isOpen()) this.disk.suspended(path)
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#checkpoints, this.#copies, this.#files, this.disk].map(thread => thread.close()))
  }
}

async function refuseCopy(path: string): Promise<void> {
  throw new Error(`${path} is not a file and cannot be copied`)
}

/** The checkpointer of in-memory stores, which have no disk to wait for. */
export const noCheckpointer: Checkpointer = {
  checkpoint: async () => true,
  restartWal: async () => {},
  copy: refuseCopy,
  compact: refuseCopy,
  flush: async () => {},
  whileOpen: async (_, work) => work(),
  close: async () => {},
}
