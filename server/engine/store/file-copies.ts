/** Copies partition files on a thread. `copyMethods` is self-contained, as base/thread.ts requires. */
import type { DatabaseSync } from 'node:sqlite'
import { Thread } from '../../base/thread.ts'
import { defineChecksum } from './layout/checksums.ts'

export class FileCopies {
  readonly #thread = new Thread(copyMethods, defineChecksum)
  /** Its element is 1 while the thread is being closed. */
  readonly #isClosing = new Int32Array(new SharedArrayBuffer(4))

  /** See `Checkpointer.copy`. */
  copy(path: string, to: string): Promise<void> {
    return this.#thread.call('copy', path, to, this.#isClosing)
  }

  /** See `Checkpointer.compact`. */
  compact(path: string, to: string): Promise<void> {
    return this.#thread.call('compact', path, to)
  }

  /** Abandons a running `copy`, and ends the thread. */
  async close(): Promise<void> {
    Atomics.store(this.#isClosing, 0, 1)
    await this.#thread.close()
    Atomics.store(this.#isClosing, 0, 0)
  }
}

function copyMethods(defineChecksum: (database: DatabaseSync) => void) {
  const { closeSync, existsSync, fdatasyncSync, openSync } = process.getBuiltinModule('node:fs')
  const sqlite = process.getBuiltinModule('node:sqlite')
  const LOCK_WAIT_MS = 5000
  /** The copy is synced after each step, because one large sync would delay those of the log. */
  const STEP_PAGES = 1024

  function connect(path: string): DatabaseSync {
    if (!existsSync(path)) throw new Error(`${path} no longer exists`)
    // A connection that can write would make a checkpoint if it closed last (INV-F2).
    return new sqlite.DatabaseSync(path, { readOnly: true, timeout: LOCK_WAIT_MS })
  }

  return {
    async copy(path: string, to: string, isClosing: Int32Array): Promise<void> {
      using database = connect(path)
      // Without an open read transaction, every commit of the writer would restart the backup.
      database.exec('BEGIN; SELECT 1 FROM sqlite_schema')
      const file = openSync(to, 'w')
      const progress = () => {
        if (Atomics.load(isClosing, 0)) throw new Error('the copy was abandoned, because this process is stopping')
        fdatasyncSync(file)
      }
      await sqlite.backup(database, to, { rate: STEP_PAGES, progress }).finally(() => closeSync(file))
    },
    compact(path: string, to: string): void {
      using database = connect(path)
      defineChecksum(database)
      database.exec('PRAGMA synchronous = NORMAL')
      database.prepare('VACUUM INTO ?').run(to)
    },
  }
}
