/** The advisory file locks of RocksDB's library. The kernel releases them when their process ends. */
import { createRequire } from 'node:module'
import type * as Binding from '@harperfast/rocksdb-js'
import { loadLibrary } from './library.ts'

/**
 * Returns the function that releases the lock, or undefined if another holder excludes it. A missing file is created
 * empty. Errors: FatalError if the library cannot be loaded; others if the file cannot be opened.
 */
export function tryFileLock(path: string, mode: 'exclusive' | 'shared'): (() => void) | undefined {
  const binding = createRequire(import.meta.url)(loadLibrary()) as typeof Binding
  const token = binding.tryFileLock(path, mode === 'shared')
  return token === 0 ? undefined : () => binding.fileLockRelease(token)
}
