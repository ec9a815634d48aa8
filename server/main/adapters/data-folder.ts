/** The data folder of a process that is its whole cluster: partitions, their logs, and the metadata. */

import { constants } from 'node:fs'
import { access, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { FatalError } from '../../base/fatal-error.ts'
import { makePrivateFolder, systemFiles } from '../../base/files/filesystem.ts'
import type { Logger } from '../../base/logger.ts'
import { systemRandom } from '../../base/random.ts'
import { memoryEngine } from '../../engine/store/engines/memory.ts'
import { checkPath } from '../../engine/store/engines/rocksdb/library.ts'
import { RocksEngine } from '../../engine/store/engines/rocksdb/rocksdb.ts'
import { LocalLogStore } from '../../ports/log/local/local.ts'
import { MemoryLogStore } from '../../ports/log/memory.ts'
import { LocalMetadata } from '../../ports/metadata/local/local.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import type { StorageBackend } from '../storage/storage-host.ts'

export type DataFolder = StorageBackend & { metadata: Metadata }

export function inMemoryData(): DataFolder {
  return {
    metadata: new LocalMetadata(':memory:', systemRandom),
    logs: new MemoryLogStore(),
    engine: memoryEngine,
    folder: undefined,
    diskMetrics: undefined,
  }
}

/** Errors: FatalError. */
export async function openDataFolder(dataDir: string, logger: Logger): Promise<DataFolder> {
  const engine = new RocksEngine(logger)
  const folder = await partitionsFolder(dataDir)
  const path = join(dataDir, 'metadata.db')
  // Without the metadata, all partitions would look like orphans.
  if (!(await systemFiles.exists(path)) && (await readdir(folder)).length > 0)
    throw new FatalError(`${path} is missing, though ${folder} holds data: restore it, or choose another data folder.`)
  const metadata = new LocalMetadata(path, systemRandom)
  await metadata.opened
  try {
    const logFolder = join(dataDir, 'log')
    await makePrivateFolder(logFolder)
    const logs = await LocalLogStore.open(logFolder, logger)
    const diskMetrics = { folder: dataDir, log: { folder: logFolder } }
    return { metadata, logs, engine, folder, diskMetrics }
  } catch (error) {
    await metadata.close()
    throw isOfSystem(error) ? unusable(dataDir, error) : error
  }
}

/** Returns the folder for stores, creating it if necessary. Errors: FatalError. */
export async function partitionsFolder(dataDir: string): Promise<string> {
  checkPath(dataDir)
  const folder = join(dataDir, 'partitions')
  try {
    await makePrivateFolder(folder)
    await access(dataDir, constants.R_OK | constants.W_OK | constants.X_OK)
    return folder
  } catch (error) {
    throw unusable(dataDir, error as Error)
  }
}

/** Whether a system call failed, for example for lack of space or permissions. */
function isOfSystem(error: unknown): error is Error {
  return (error as NodeJS.ErrnoException).syscall !== undefined
}

function unusable(dataDir: string, { message }: Error): FatalError {
  return new FatalError(`The data folder ${dataDir} cannot be used: ${message}.`)
}
