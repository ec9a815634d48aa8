/**
 * How Tavola calls `@harperfast/rocksdb-js`. The threads of a process share an open database, each through a handle of
 * its own. These functions are self-contained, as base/threads/thread.ts requires.
 */
import type * as Binding from '@harperfast/rocksdb-js'
import type { Row, Span } from '../engine.ts'

export type RocksDatabase = Binding.RocksDatabase

export type Opening = {
  /** The path of the library. */
  binding: string
  folder: string
  /** The size of the write buffer. Without it, the database is opened read-only. */
  writeBufferBytes?: number
  threads: number
  /** If this is true, values are not copied, so each is valid only until the thread's next read of any database. */
  lendsValues?: boolean
}

export function openHandle(opening: Opening, mayRepair = true): RocksDatabase {
  const { binding, folder, writeBufferBytes, threads, lendsValues } = opening
  const { RocksDatabase, Store } = process.getBuiltinModule('node:module').createRequire(binding)(
    binding,
  ) as typeof Binding
  const store = new Store(folder, {
    readOnly: writeBufferBytes === undefined,
    writeBufferSize: writeBufferBytes,
    maxWriteBufferNumber: 4,
    // This is the least that the binding allows. A flushed buffer still stays until later writes; see write-buffers.ts.
    maxWriteBufferSizeToMaintain: 1,
    parallelismThreads: threads,
    // Smaller rows would share blocks with such values. Without this option, compactions would also move the values of
    // all existing blob files into table files, which needs room for a whole copy.
    minBlobSize: 32 * 1024,
    // Ciphertext does not compress, and decompressing would slow down every read.
    compression: 'none',
    // With pessimistic transactions, a compaction that fills the disk would stop all writes for good.
    pessimistic: false,
    // The index and the filter of each file stay in memory, so a lookup needs one read.
    maxOpenFiles: -1,
    infoLogLevel: 3,
    maxLogFileSize: 1024 * 1024,
    encoder: {
      encode: (value: Buffer) => value,
      // The binding reuses its buffer for the next read.
      decode(value: Buffer & { end?: number }) {
        if (lendsValues) return value.subarray(0, value.end)
        const copy = Buffer.allocUnsafe(value.end ?? value.length)
        value.copy(copy)
        return copy
      },
    } as never,
    keyEncoder: {
      writeKey: (key: string, target: Buffer, start: number) => start + target.write(key, start, 'latin1'),
      readKey: (source: Buffer, start: number, end: number) => source.toString('latin1', start, end),
    } as never,
  })
  // The binding encodes keys into a buffer of 4,096 bytes, but it also accepts a longer key in a buffer of its own.
  const { encodeKey } = store
  store.encodeKey = key => {
    const { length } = key as string
    if (length <= 4096) return encodeKey.call(store, key)
    return Object.assign(Buffer.alloc(length, key as string, 'latin1'), { start: 0, end: length }) as never
  }
  try {
    return RocksDatabase.open(store)
  } catch (error) {
    if (!mayRepair || !/Failed to load persisted column family options/.test((error as Error).message)) throw error
    replaceOptions()
    return openHandle(opening, false)
  }

  /** The binding refuses a database without a readable file of options, but takes only the compression from it. */
  function replaceOptions(): void {
    const fs = process.getBuiltinModule('node:fs')
    const sections = ['[Version]', 'rocksdb_version=11.0.0', 'options_file_version=1.1', '[DBOptions]']
    for (const name of fs.readdirSync(folder)) if (name.startsWith('OPTIONS-')) fs.rmSync(`${folder}/${name}`)
    const text = [...sections, '[CFOptions "default"]', 'compression=kNoCompression', ''].join('\n')
    fs.writeFileSync(`${folder}/OPTIONS-000001`, text, { flush: true })
  }
}

/** With `values: false`, the rows have only their keys. */
export type RangeOptions = { fillCache: boolean; readaheadSize?: number; values?: false }

/**
 * The binding takes 4,096 bytes for both bounds together. With longer ones it gets only the beginning of the first, and
 * the rest is checked here. That is slow only for many keys whose first 4,096 bytes are equal.
 */
export function* rangeOf(database: RocksDatabase, { from, to, reverse }: Span, options: RangeOptions): Generator<Row> {
  const LIMIT = 4096
  const fits = from.length + to.length <= LIMIT
  const bounds = reverse
    ? { start: to.length <= LIMIT ? to : above(to.slice(0, LIMIT)), end: fits ? from : undefined }
    : { start: from.slice(0, LIMIT), end: fits ? to : undefined }
  const range = { ...bounds, ...options, reverse, exclusiveStart: false, inclusiveEnd: false, asyncIO: false }
  const rows = (database.getRange(range) as Iterable<{ key: string; value: Buffer }>)[Symbol.iterator]()
  try {
    for (let row = rows.next(); !row.done; row = rows.next()) {
      const { key, value } = row.value
      if (fits || (key >= from && key < to)) yield [key, value]
      else if (reverse ? key < from : key >= to) return
    }
  } finally {
    // Otherwise an iterator that has reached its end keeps old files and write buffers until it is garbage-collected.
    rows.return!()
  }

  /** Returns the lowest key above all that begin with `prefix`. */
  function above(prefix: string): string {
    let length = prefix.length
    while (prefix.charCodeAt(length - 1) === 0xff) length -= 1
    return prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1)
  }
}
