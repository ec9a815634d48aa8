/** Copies an open database. The copy shares the unchanging files through hard links, if the file system has them. */
import { rm } from 'node:fs/promises'
import { createRequire } from 'node:module'
import type * as Binding from '@harperfast/rocksdb-js'
import type { Handle } from './handle.ts'

/** RocksDB copies the files itself if a link is "not supported". FAT and some shared folders give these answers instead. */
const NO_LINKS = /link file.*(Operation not permitted|Function not implemented)/s

/** Errors: those of the disk. */
export async function copyDatabase({ rocks, opening }: Handle, to: string): Promise<void> {
  try {
    return await rocks.createCheckpoint(to)
  } catch (error) {
    if (!NO_LINKS.test((error as Error).message)) throw error
  }
  const { backups } = createRequire(import.meta.url)(opening.binding) as typeof Binding
  const backup = `${to}.backup`
  try {
    await rocks.backup(backup, { flushBeforeBackup: true })
    await backups.restore(backup, to)
  } finally {
    await rm(backup, { recursive: true, force: true })
  }
}
