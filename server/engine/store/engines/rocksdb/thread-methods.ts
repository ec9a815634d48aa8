/** The calls to RocksDB that wait for the disk. The function is self-contained, as base/thread.ts requires. */
import type * as Binding from '@harperfast/rocksdb-js'
import type { Extent, Row, Span } from '../engine.ts'
import type { Opening, openHandle, RangeOptions, RocksDatabase, rangeOf } from './binding.ts'

/** The memory that all databases of the process share. */
export type Budget = { cacheBytes: number; writeBufferBytes: number }

/** Each row is the length of its key, that of its value, the key and the value. One buffer is the cheapest to send. */
export type PackedRows = { rows: Uint8Array; isComplete: boolean; waitedMs: number }

export function threadMethods(open: typeof openHandle, range: typeof rangeOf) {
  const fs = process.getBuiltinModule('node:fs')
  const { dirname, join } = process.getBuiltinModule('node:path')
  const handles = new Map<number, RocksDatabase>()
  const RELEASING = '.releasing'

  function handleOf(id: number, opening: Opening): RocksDatabase {
    if (!handles.has(id)) handles.set(id, open(opening))
    return handles.get(id)!
  }

  function pack(rows: Row[]): Uint8Array {
    const packed = Buffer.allocUnsafeSlow(rows.reduce((sum, [key, value]) => sum + 8 + key.length + value.length, 0))
    let at = 0
    for (const [key, value] of rows) {
      at = packed.writeUInt32LE(value.length, packed.writeUInt32LE(key.length, at))
      at += packed.write(key, at, 'latin1')
      at += value.copy(packed, at)
    }
    return packed
  }

  /** ../../tables/item-table.ts describes the values of items. Read forwards, an item ends with its last piece. */
  function take(rows: Iterable<Row>, extent: Extent): { taken: Row[]; isComplete: boolean } {
    const taken: Row[] = []
    let [count, bytes, piecesLeft] = [0, 0, 0]
    for (const row of rows) {
      const [, value] = row
      taken.push(row)
      if (extent.hasItems && value[0] === 0) piecesLeft -= 1
      else {
        count += 1
        bytes += extent.hasItems ? value.readUInt32BE(1) : value.length
        piecesLeft = extent.hasItems && !extent.reverse ? value[0]! - 1 : 0
      }
      if (piecesLeft <= 0 && (count >= extent.rows || bytes >= extent.bytes)) return { taken, isComplete: false }
    }
    return { taken, isComplete: true }
  }

  /**
   * If the last flush of a database fails, the binding keeps it open for good. Only `destroy` releases it, which deletes
   * its folder. The files are therefore moved out of its reach meanwhile. Their write-ahead log has the unflushed rows.
   */
  function release(database: RocksDatabase, folder: string): void {
    const exists = fs.existsSync(folder)
    if (exists) fs.renameSync(folder, folder + RELEASING)
    // Without the partition's folder, `destroy` would fail, and the binding would refuse this path for good.
    const wasDeleted = !exists && fs.mkdirSync(dirname(folder), { recursive: true }) !== undefined
    try {
      database.destroy()
    } finally {
      if (exists) restore(folder)
      if (wasDeleted) fs.rmdirSync(dirname(folder))
    }
  }

  function restore(folder: string): void {
    if (!fs.existsSync(folder + RELEASING)) return
    fs.rmSync(folder, { recursive: true, force: true })
    fs.renameSync(folder + RELEASING, folder)
  }

  return {
    configure(binding: string, { cacheBytes, writeBufferBytes }: Budget): void {
      const { RocksDatabase } = process.getBuiltinModule('node:module').createRequire(binding)(
        binding,
      ) as typeof Binding
      RocksDatabase.config({
        blockCacheSize: cacheBytes,
        writeBufferManagerSize: writeBufferBytes,
        writeBufferManagerFlushPolicy: 'largestAcrossDBs',
        // Each database has one writer, so it needs no table of locks.
        commitThreads: 1,
        occValidation: 'serial',
      })
    },

    /**
     * Returns whether the folder has a database, whose creation ends with its file of options. It also completes a
     * `release` that a crash has interrupted.
     */
    exists(folder: string): boolean {
      restore(folder)
      return fs.existsSync(join(folder, 'CURRENT')) && fs.readdirSync(folder).some(name => /^OPTIONS-\d+$/.test(name))
    },

    /** Opens a database, and returns the rows of the spans. */
    open(id: number, opening: Opening, spans: Span[]): Uint8Array[] {
      const database = handleOf(id, opening)
      return spans.map(span => pack([...range(database, span, { fillCache: false })]))
    },

    /** The thread of a range opens its handle with the first read. `waitedMs` is 0 unless the process read a device. */
    read(id: number, opening: Opening, extent: Extent, options: RangeOptions): PackedRows {
      const database = handleOf(id, opening)
      const [start, blocks] = [performance.now(), process.resourceUsage().fsRead]
      const { taken, isComplete } = take(range(database, extent, options), extent)
      const waitedMs = process.resourceUsage().fsRead > blocks ? performance.now() - start : 0
      return { rows: pack(taken), isComplete, waitedMs }
    },

    /** Closes a handle that is not the last one of its database. */
    detach(id: number): void {
      const database = handles.get(id)
      handles.delete(id)
      database?.close()
    },

    /** Closes the last handle. RocksDB's own logs take more space than a small table, and are kept only after errors. */
    close(id: number, keepsLogs: boolean): void {
      const database = handles.get(id)
      handles.delete(id)
      if (!database) return
      const { path, readOnly } = database
      try {
        database.close()
      } catch (error) {
        if (readOnly) throw error
        release(database, path)
        return
      }
      if (readOnly || keepsLogs || !fs.existsSync(path)) return
      for (const name of fs.readdirSync(path)) if (name.startsWith('LOG')) fs.rmSync(join(path, name))
    },

    /** Deletes the newest write-ahead log, and returns false if there is only one. */
    dropLastWal(folder: string): boolean {
      const wals = fs.readdirSync(folder).filter(name => /^\d+\.log$/.test(name))
      if (wals.length < 2) return false
      fs.rmSync(
        join(folder, `${String(Math.max(...wals.map(name => Number.parseInt(name, 10)))).padStart(6, '0')}.log`),
      )
      return true
    },

    /** Closing a handle cancels its compaction, and waits for that. It happens when `isCancelled[0]` is set. */
    async compact(opening: Opening, isThorough: boolean, isCancelled: Int32Array): Promise<void> {
      const database = open(opening)
      const timer = setInterval(() => Atomics.load(isCancelled, 0) && database.close(), 20)
      try {
        await database.flush({ allowWriteStall: true })
        await database.compact({ bottommost: isThorough })
      } finally {
        clearInterval(timer)
        database.close()
      }
    },
  }
}

export function unpackRows(bytes: Uint8Array): Row[] {
  const packed = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const rows: Row[] = []
  for (let at = 0; at < packed.length; ) {
    const valueAt = at + 8 + packed.readUInt32LE(at)
    const end = valueAt + packed.readUInt32LE(at + 4)
    rows.push([packed.toString('latin1', at + 8, valueAt), packed.subarray(valueAt, end)])
    at = end
  }
  return rows
}
