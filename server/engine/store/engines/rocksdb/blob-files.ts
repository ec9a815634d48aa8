/** RocksDB keeps values of 32 KB or more in blob files. The function is self-contained, as base/threads/thread.ts requires. */
import type { RocksDatabase } from './binding.ts'

export function blobFiles() {
  const fs = process.getBuiltinModule('node:fs')
  const { join } = process.getBuiltinModule('node:path')
  /** A finished file ends with a footer of this size, which begins with this number. */
  const [FOOTER_BYTES, MAGIC] = [32, 0x248f37]

  function isFinished(path: string): boolean {
    const [file, footer] = [fs.openSync(path, 'r'), Buffer.alloc(FOOTER_BYTES)]
    try {
      const { size } = fs.fstatSync(file)
      if (size >= FOOTER_BYTES) fs.readSync(file, footer, 0, FOOTER_BYTES, size - FOOTER_BYTES)
      return footer.readUInt32LE(0) === MAGIC
    } finally {
      fs.closeSync(file)
    }
  }

  return {
    /** Returns the numbers of the files that the database uses, in ascending order. */
    live(database: RocksDatabase): number[] {
      const lines = database.getDBProperty('rocksdb.sstables')!.matchAll(/^blob_file_number: (\d+)/gm)
      return Array.from(lines, ([, number]) => Number(number)).sort((a, b) => a - b)
    },

    namesIn: (folder: string): string[] =>
      fs.existsSync(folder) ? fs.readdirSync(folder).filter(name => name.endsWith('.blob')) : [],

    /**
     * RocksDB never deletes the unfinished file of a flush or a compaction that has failed, was cancelled or was killed.
     * It can have 256 MiB, and values that have since been deleted. Nothing may be writing the files in `names`. A live
     * file without its end is damage, and stays.
     */
    deleteUnfinished(folder: string, names: string[], live: number[]): void {
      for (const name of names) {
        if (live.includes(Number.parseInt(name, 10))) continue
        try {
          if (!isFinished(join(folder, name))) fs.rmSync(join(folder, name))
        } catch (error) {
          // RocksDB deletes obsolete files in the background.
          if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
        }
      }
    },
  }
}
