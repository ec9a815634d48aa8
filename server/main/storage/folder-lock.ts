/**
 * Keeps a second process out of a data folder. RocksDB cannot, because it locks only a partition that is open for
 * writing.
 *
 * The main process holds `lock` alone. The additional processes of a storage node share `lock-children`, because they can
 * outlive a killed main process, and a new one waits until that file is free. A child that takes its lock after this
 * check opens no partition, because only its own main process could assign one.
 *
 * The files are empty and are never deleted, so locking them needs no space.
 */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { poll } from '../../base/async/retry.ts'
import { keepAliveClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Logger } from '../../base/logger.ts'
import { tryFileLock } from '../../engine/store/engines/rocksdb/file-lock.ts'
import { loadLibrary } from '../../engine/store/engines/rocksdb/library.ts'
import { partitionsFolder } from '../adapters/data-folder.ts'

type Folder = { dataDir: string; logger: Logger }
type Unlock = () => void

const MAIN = 'lock'
const CHILDREN = 'lock-children'
/** A child ends as soon as it notices the end of its main process. */
const CHILDREN_END = { pauseMs: 50, limitMs: 5000 }

/** Locks the folder for a single process, or for the main process of a node. Errors: FatalError. */
export async function lockFolder(folder: Folder): Promise<Unlock> {
  const { dataDir } = folder
  // A process that cannot work leaves nothing behind.
  loadLibrary()
  await partitionsFolder(dataDir)
  const unlock = tryLock(folder, MAIN, 'exclusive')
  if (!unlock) throw inUse(folder, 'another Tavola process is running on it')
  try {
    if (!existsSync(join(dataDir, CHILDREN))) return unlock
    const endCheck = await poll(keepAliveClock, CHILDREN_END, () => tryLock(folder, CHILDREN, 'exclusive'))
    if (!endCheck) throw inUse(folder, 'an additional process of an earlier storage node is still running on it')
    endCheck()
    return unlock
  } catch (error) {
    unlock()
    throw error
  }
}

/** Keeps other main processes out until this child ends. Errors: FatalError. */
export function lockFolderAsChild(folder: Folder): void {
  if (!tryLock(folder, CHILDREN, 'shared')) throw inUse(folder, 'another Tavola process is starting on it')
}

function tryLock({ dataDir, logger }: Folder, name: string, mode: 'exclusive' | 'shared'): Unlock | undefined {
  const path = join(dataDir, name)
  try {
    return tryFileLock(path, mode)
  } catch (err) {
    if (err instanceof FatalError) throw err
    if (existsSync(path)) throw new FatalError(`${path} cannot be locked: ${(err as Error).message}.`)
    // Nobody holds a file that does not exist, and a full disk must not keep a process from deleting data.
    logger.warn({ err, path }, 'cannot create the lock of the data folder, so a second process would not be refused')
    return () => {}
  }
}

function inUse({ dataDir }: Folder, by: string): FatalError {
  return new FatalError(`The data folder ${dataDir} is in use: ${by}. Stop that process, or choose another --data-dir.`)
}
