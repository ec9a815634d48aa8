/** Operations on whole files are a port, so that the simulation can replace the disk. */
import type { Stats } from 'node:fs'
import { link, mkdir, open, readdir, rename, rm, stat, statfs, writeFile } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { BoundedCache } from '../collections/bounded-cache.ts'

export interface FileSystem {
  exists(path: string): Promise<boolean>
  /** Returns the bytes of a file, or of all files in a folder, or undefined if it does not exist. */
  size(path: string): Promise<number | undefined>
  /** Returns the names in a folder. */
  list(folder: string): Promise<string[]>
  /** Returns the paths of the files in a folder and its subfolders, relative to it and with slashes. */
  filesIn(folder: string): Promise<string[]>
  makeFolder(folder: string): Promise<void>
  /** Makes the names in a folder durable. */
  syncFolder(folder: string): Promise<void>
  /** Deletes a file or a whole folder if it exists. */
  remove(path: string): Promise<void>
  /** Renames a file or a folder. It replaces `to` if that is a file. */
  rename(from: string, to: string): Promise<void>
  /** Yields the file in chunks of at most `chunkBytes`. */
  read(path: string, chunkBytes: number): AsyncIterable<Uint8Array>
  /** Creates or replaces a file and syncs it. Errors: those of the disk and of `chunks`. */
  write(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void>
  /** Returns the total and available bytes of the folder's file system. */
  space(folder: string): Promise<{ size: number; free: number }>
  /** Tries a hard link between two files whose names begin with `path`, and deletes them. Errors: those of the disk. */
  hasHardLinks?(path: string): Promise<boolean>
}

export const systemFiles: FileSystem = {
  exists: async path => (await statOf(path)) !== undefined,
  size,
  list: folder => readdir(folder),
  filesIn,
  makeFolder: async folder => void (await mkdir(folder, { recursive: true })),
  syncFolder,
  remove: path => rm(path, { force: true, recursive: true }),
  rename,
  read,
  write: (path, chunks) => writeFile(path, chunks, { flush: true }),
  hasHardLinks,
  async space(folder) {
    const { bsize, blocks, bavail } = await statfs(folder)
    return { size: blocks * bsize, free: bavail * bsize }
  },
}

async function hasHardLinks(path: string): Promise<boolean> {
  await writeFile(path, '')
  try {
    await link(path, `${path}-link`)
    return true
  } catch (error) {
    if (!['ENOTSUP', 'EPERM', 'ENOSYS', 'EXDEV'].includes((error as NodeJS.ErrnoException).code!)) throw error
    return false
  } finally {
    for (const file of [path, `${path}-link`]) await rm(file, { force: true })
  }
}

function statOf(path: string): Promise<Stats | undefined> {
  return stat(path).catch(orAbsent)
}

function orAbsent(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error
}

/**
 * The sizes of finished table and blob files, which never change, by the identity of their folder. A terabyte has some
 * 20,000 of them, and a storage node measures its stores every few seconds.
 */
const finishedFiles = new BoundedCache<Map<string, number>>(500_000)
const IMMUTABLE = /\.(sst|blob)$/
/** Such a file is finished if it has not been written for this long. */
const FINISHED_MS = 60_000

/** The engine deletes files while a folder is being measured. */
async function size(path: string): Promise<number | undefined> {
  const stats = await statOf(path)
  return stats?.isDirectory() ? folderSize(path, stats) : stats?.size
}

async function folderSize(folder: string, { ino, birthtimeMs }: Stats): Promise<number> {
  const identity = `${ino} ${birthtimeMs} ${folder}`
  const [known, finished] = [finishedFiles.get(identity), new Map<string, number>()]
  let bytes = 0
  for (const name of (await readdir(folder).catch(orAbsent)) ?? []) {
    const knownBytes = known?.get(name)
    const stats = knownBytes === undefined ? await statOf(join(folder, name)) : undefined
    const own = knownBytes ?? (stats?.isDirectory() ? await folderSize(join(folder, name), stats) : (stats?.size ?? 0))
    const isFinished = stats
      ? IMMUTABLE.test(name) && Date.now() - stats.mtimeMs > FINISHED_MS
      : knownBytes !== undefined
    if (isFinished) finished.set(name, own)
    bytes += own
  }
  if (known || finished.size > 0) finishedFiles.put(identity, finished, 1 + finished.size)
  return bytes
}

async function filesIn(folder: string): Promise<string[]> {
  const files: string[] = []
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    if (!entry.isDirectory()) files.push(entry.name)
    else for (const name of await filesIn(join(folder, entry.name))) files.push(`${entry.name}/${name}`)
  }
  return files.sort()
}

async function* read(path: string, chunkBytes: number): AsyncIterable<Uint8Array> {
  const file = await open(path)
  try {
    for (let from = 0; ; ) {
      const { bytesRead, buffer } = await file.read(Buffer.allocUnsafe(chunkBytes), 0, chunkBytes, from)
      if (bytesRead === 0) return
      from += bytesRead
      yield buffer.subarray(0, bytesRead)
    }
  } finally {
    await file.close()
  }
}

const SET_GROUP_ID = 0o2000

/**
 * Creates a folder and its missing parents so that other users cannot read them, and resolves with the first one that is
 * new. An existing folder keeps its mode. In a volume that belongs to a group, that group keeps its access, because the
 * next pod may run as another user.
 */
export async function makePrivateFolder(folder: string): Promise<string | undefined> {
  return mkdir(folder, { recursive: true, mode: (await belongsToGroup(resolve(folder))) ? 0o770 : 0o700 })
}

/** Kubernetes marks the volume of an fsGroup with the set-group-ID bit. The image's `/data` gives group 0 more rights than others. */
async function belongsToGroup(path: string): Promise<boolean> {
  const stats = await statOf(path)
  if (!stats) return path !== dirname(path) && belongsToGroup(dirname(path))
  const { mode, gid } = stats
  return (mode & SET_GROUP_ID) !== 0 || (gid === 0 && ((mode >> 3) & 0o7) > (mode & 0o7))
}

/** Makes the names in a folder durable. */
export async function syncFolder(folder: string): Promise<void> {
  // Windows cannot sync a folder, and its file system journals the names.
  if (process.platform === 'win32') return
  const handle = await open(folder, 'r')
  await handle.sync().finally(() => handle.close())
}

/** Returns the bytes of a disk that growth may not use: 5 %, between 128 MiB and 1 GiB, and at most a third. */
export function reserveOf(size: number): number {
  return Math.floor(Math.min(1024 ** 3, Math.max(size / 20, 128 * 1024 ** 2), size / 3))
}
