/** Loads RocksDB's library, and sets what applies to the whole process. */
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import type * as Binding from '@harperfast/rocksdb-js'
import { FatalError } from '../../../../base/fatal-error.ts'
import { memoryLimit } from '../../../../base/load/memory-limit.ts'

const MIB = 1024 * 1024
const REQUIREMENT =
  'It needs x64 or arm64, and on Linux either musl, or glibc 2.34 with the libstdc++ of GCC 12 (GLIBCXX_3.4.30) or newer'

/** The cache of blocks and the write buffers each get this: a sixteenth of the memory, within these limits. */
export function memoryBudget(): number {
  return Math.floor(Math.max(32 * MIB, Math.min(256 * MIB, memoryLimit() / 16)))
}

/** One database may be open for writing for every 2 MiB of memory, within these limits. */
export function writableDatabases(): number {
  return Math.floor(Math.max(128, Math.min(2048, memoryLimit() / (2 * MIB))))
}

let path: string | undefined

/** Returns the path of the binding. Errors: FatalError. */
export function loadLibrary(): string {
  if (path) return path
  // Commits then run on Node's thread pool. Otherwise each writable database would keep a thread of its own.
  process.env.ROCKSDB_JS_COMMIT_THREAD = '0'
  const require = createRequire(import.meta.url)
  let binding: typeof Binding
  try {
    binding = require('@harperfast/rocksdb-js')
  } catch (error) {
    const [reason] = (error as Error).message.split('\n')
    throw new FatalError(
      `RocksDB's library cannot be loaded (${reason}). ${REQUIREMENT}. Use a newer system, the container image, or --in-memory.`,
    )
  }
  binding.RocksDatabase.config({
    blockCacheSize: memoryBudget(),
    writeBufferManagerSize: memoryBudget(),
    writeBufferManagerFlushPolicy: 'largestAcrossDBs',
    // Each database has one writer, so it needs no table of locks.
    occValidation: 'serial',
    // An exit would wait for the flush of every database, although the logs have their rows.
    shutdownOnExit: false,
  })
  path = require.resolve('@harperfast/rocksdb-js')
  return path
}

/** On Windows, the library passes UTF-8 paths to calls that expect the system's code page. Errors: FatalError. */
export function checkPath(folder: string, platform = process.platform): void {
  if (platform === 'win32' && /\P{ASCII}/u.test(resolve(folder)))
    throw new FatalError(
      `The data folder ${resolve(folder)} cannot be used: on Windows, RocksDB needs a path of ASCII characters. Choose another one with --data-dir.`,
    )
}
