/**
 * A thread that ends holds all databases of the process for a moment. If the last handle of a database is closed then,
 * the call returns at once, and the ending thread flushes and closes the database. These functions wait for that. They
 * are self-contained, as base/threads/thread.ts requires.
 */
import type * as Binding from '@harperfast/rocksdb-js'
import type { RocksDatabase } from './binding.ts'

/** Returns the databases that are open in the process. This takes about 10 µs for each. */
export function registryOf(binding: string): ReturnType<typeof Binding.getRegistryStatus> {
  const require = process.getBuiltinModule('node:module').createRequire(binding)
  return (require(binding) as typeof Binding).getRegistryStatus()
}

/**
 * Closes a writable database, and returns when nothing writes to its folder any more. `liveBlobs` are the numbers of
 * its blob files. Errors: those of the last flush.
 */
export function closeLast(
  database: RocksDatabase,
  liveBlobs: number[],
  registry: () => ReturnType<typeof registryOf>,
): void {
  const fs = process.getBuiltinModule('node:fs')
  const LIMIT_MS = 60_000
  const { path } = database
  const names = () => (fs.existsSync(path) ? fs.readdirSync(path) : [])
  const wals = names().filter(name => name.endsWith('.log'))
  database.close()
  // The last flush deletes the write-ahead logs. That usually saves the search, which a crowded node would feel.
  const isNewBlob = (name: string) => name.endsWith('.blob') && !liveBlobs.includes(Number.parseInt(name, 10))
  if (!names().some(name => wals.includes(name) || isNewBlob(name))) return
  const end = performance.now() + LIMIT_MS
  const pause = new Int32Array(new SharedArrayBuffer(4))
  for (;;) {
    // A read-only opening of the same folder has an entry of its own, with handles.
    const entry = registry().find(entry => entry.path === path && entry.closables === 0)
    if (!entry) return
    if (entry.closeError !== undefined) throw new Error(entry.closeError)
    if (performance.now() > end) throw new Error(`${path} is still open`)
    Atomics.wait(pause, 0, 0, 2)
  }
}
