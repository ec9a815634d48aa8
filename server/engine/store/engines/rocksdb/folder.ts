/**
 * The folder of a partition has RocksDB's files in `rows/`, and the file `checkpoint`. RocksDB opens a database whose
 * manifest or write-ahead log has lost its end without an error, at an older state. `checkpoint` therefore records how
 * many commits are durable (INV-F3). It is one sector that is overwritten in place, so it needs no free space.
 */
import { mkdir, open, readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { crc32 } from 'node:zlib'
import { FatalError } from '../../../../base/fatal-error.ts'
import { syncFolder } from '../../../../base/files/filesystem.ts'
import { damageError, unrecognizedError } from '../../failure.ts'
import { decodeStoreFormat } from '../../format.ts'

const FILE = 'checkpoint'
const FILE_BYTES = 256
/** The format of the folder's layout. That of the rows is one of the store's settings. */
const FOLDER_FORMAT = 6

type Checkpoint = { format: number; partition: string; commits: number }

export function rowsFolder(path: string): string {
  return join(path, 'rows')
}

/** Returns the durable commits, after creating the folder if necessary. Errors: as `Engine.open`. */
export async function openFolder(path: string, partition: string): Promise<{ commits: number; isNew: boolean }> {
  const text = await readFile(join(path, FILE), 'latin1').catch(error => {
    if (error.code === 'ENOENT') return ''
    if (error.code === 'ENOTDIR') throw unrecognizedError('it is not a folder')
    throw error.code === 'EIO' ? damageError(error.message) : error
  })
  if (/^\0*$/.test(text)) {
    // A crash can interrupt the creation, but no rows are written before it has ended.
    const isNew = (await mkdir(path, { recursive: true })) || (await readdir(path)).every(name => name === FILE)
    if (!isNew) throw unrecognizedError(`its file ${FILE} is missing or empty`)
    await createCheckpointFile(path, partition, 0)
    return { commits: 0, isNew: true }
  }
  const [json = '', checksum] = text.trimEnd().split('\n')
  if (checksum !== String(crc32(json))) throw unrecognizedError(`its file ${FILE} does not match its checksum`)
  const checkpoint = JSON.parse(json) as Checkpoint
  decodeStoreFormat(checkpoint.format, `The store ${path} is`)
  if (checkpoint.partition !== partition)
    throw new FatalError(`${path} belongs to partition ${checkpoint.partition}, not to ${partition}.`)
  return { commits: checkpoint.commits, isNew: false }
}

export async function createCheckpointFile(path: string, partition: string, commits: number): Promise<void> {
  await writeFile(join(path, FILE), textOf(partition, commits), { flush: true })
  await Promise.all([syncFolder(path), syncFolder(dirname(path))])
}

/** Call this after the commits have been synced. The first call also makes the name of `rows/` durable. */
export async function recordCommits(path: string, partition: string, commits: number, isFirst: boolean): Promise<void> {
  if (isFirst) await syncFolder(path)
  const file = await open(join(path, FILE), 'r+').catch(error => {
    throw error.code === 'ENOENT' ? damageError(`its file ${FILE} was deleted`) : error
  })
  try {
    await file.write(textOf(partition, commits), 0)
    await file.datasync()
  } finally {
    await file.close()
  }
}

function textOf(partition: string, commits: number): string {
  const json = JSON.stringify({ format: FOLDER_FORMAT, partition, commits } satisfies Checkpoint)
  return `${`${json}\n${crc32(json)}`.padEnd(FILE_BYTES - 1)}\n`
}
