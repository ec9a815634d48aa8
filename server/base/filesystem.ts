/** Operations on whole files are a port, so that the simulation can replace the disk. */
import { open, readdir, rename, rm, stat, statfs, writeFile } from 'node:fs/promises'

export interface FileSystem {
  exists(path: string): Promise<boolean>
  /** Returns the file's size in bytes, or undefined if it does not exist. */
  size(path: string): Promise<number | undefined>
  /** Returns the names in a folder. */
  list(folder: string): Promise<string[]>
  /** Deletes a file if it exists. */
  remove(path: string): Promise<void>
  /** Renames a file, replacing `to` if it exists. SQLite must not have `to` open. */
  rename(from: string, to: string): Promise<void>
  /** Yields the file in chunks of at most `chunkBytes`. */
  read(path: string, chunkBytes: number): AsyncIterable<Uint8Array>
  /** Creates or replaces a file and syncs it. Errors: those of the disk and of `chunks`. */
  write(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void>
  /** Returns the total and available bytes of the folder's file system. */
  space(folder: string): Promise<{ size: number; free: number }>
}

export const systemFiles: FileSystem = {
  exists: async path => (await size(path)) !== undefined,
  size,
  list: folder => readdir(folder),
  remove: path => rm(path, { force: true }),
  rename: replace,
  read,
  write: (path, chunks) => writeFile(path, chunks, { flush: true }),
  async space(folder) {
    const { bsize, blocks, bavail } = await statfs(folder)
    return { size: blocks * bsize, free: bavail * bsize }
  },
}

async function size(path: string): Promise<number | undefined> {
  try {
    return (await stat(path)).size
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

/** Freeing a large file takes seconds. An open descriptor delays that until after the rename has returned. */
async function replace(from: string, to: string): Promise<void> {
  // Windows cannot replace a file that is open.
  // If the old file cannot be opened, the rename only takes longer.
  const old = process.platform === 'win32' ? undefined : await open(to).catch(() => undefined)
  await rename(from, to).catch(async error => {
    await old?.close()
    throw error
  })
  // Nothing was written through this descriptor.
  old?.close().catch(() => {})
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

/** Makes the names in a folder durable. */
export async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r')
  await handle.sync().finally(() => handle.close())
}

/** Returns the bytes of a disk that growth may not use: 5 %, between 128 MiB and 1 GiB, and at most a third. */
export function reserveOf(size: number): number {
  return Math.floor(Math.min(1024 ** 3, Math.max(size / 20, 128 * 1024 ** 2), size / 3))
}
