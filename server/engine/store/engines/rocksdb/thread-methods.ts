/** The calls to RocksDB that wait for the disk. The function is self-contained, as base/threads/thread.ts requires. */

import type { Extent, HashedItems, Row, Span } from '../engine.ts'
import type { hashItems } from '../hashed-items.ts'
import type { Opening, openHandle, RangeOptions, RocksDatabase, rangeOf } from './binding.ts'
import type { blobFiles } from './blob-files.ts'
import type { threadCounters } from './device-reads.ts'
import type { closeLast, registryOf } from './last-handle.ts'
import type { Cost, Gap, gapOf, timedRange } from './timed-range.ts'

/** `parts` are those of the extent that may have rows. */
export type RangeRequest = { extent: Extent; parts: Span[]; options: RangeOptions; findsGap?: boolean }

/**
 * Each row is the length of its key, the length of its value, the key and the value. The buffer is sent without a copy.
 */
export type PackedRows = { rows: ArrayBuffer; isComplete: boolean; cost: Cost; waitedMs: number; gap?: Gap }

export function threadMethods(
  open: typeof openHandle,
  range: typeof rangeOf,
  timed: typeof timedRange,
  findGap: typeof gapOf,
  blobsOf: typeof blobFiles,
  closeFully: typeof closeLast,
  registry: typeof registryOf,
  countersOf: typeof threadCounters,
  hashOf: typeof hashItems,
) {
  const blobs = blobsOf()
  const fs = process.getBuiltinModule('node:fs')
  const { dirname, join } = process.getBuiltinModule('node:path')
  const handles = new Map<number, RocksDatabase>()
  const RELEASING = '.releasing'
  /** A shorter step that coincides with a read of a device has most likely waited for it. */
  const DEVICE_MS = 5
  /** A page of 1 MB fits, with its keys and the JSON of most items. */
  const MAX_SCRATCH_BYTES = 4 * 1024 * 1024
  let scratch = Buffer.allocUnsafeSlow(0)

  /** See slow-reads.ts. Only a read that takes this long asks for the thread's count. */
  const SLOW_MS = 0.5
  const { deviceReads, queuedNs } = countersOf()
  let lastDeviceReads = 0

  /** Whether this thread has read a device since it last asked. The reads of compactions must not count. */
  function hasReadDevice(): boolean {
    const before = lastDeviceReads
    lastDeviceReads = deviceReads()
    return lastDeviceReads > before
  }

  function handleOf(id: number, opening: Opening): RocksDatabase {
    if (!handles.has(id)) handles.set(id, open({ ...opening, lendsValues: true }))
    return handles.get(id)!
  }

  /**
   * Copies rows into one buffer, until `isLast` says so. Buffers for single rows would survive minor collections during
   * a long page, and only a full collection would free them.
   */
  function pack(rows: Iterable<Row>, isLast?: (...row: Row) => boolean): Pick<PackedRows, 'rows' | 'isComplete'> {
    let [packed, at, isComplete] = [scratch, 0, true]
    for (const [key, value] of rows) {
      const end = at + 8 + key.length + value.length
      if (end > packed.length) packed = enlarged(packed, end)
      at = packed.writeUInt32LE(value.length, packed.writeUInt32LE(key.length, at))
      at += packed.write(key, at, 'latin1')
      packed.set(value, at)
      at = end
      isComplete = !isLast?.(key, value)
      if (!isComplete) break
    }
    return { rows: packed.buffer.slice(0, at), isComplete }
  }

  function enlarged(packed: Buffer<ArrayBuffer>, bytes: number): Buffer<ArrayBuffer> {
    const larger = Buffer.allocUnsafeSlow(2 ** Math.ceil(Math.log2(bytes)))
    packed.copy(larger)
    if (larger.length <= MAX_SCRATCH_BYTES) scratch = larger
    return larger
  }

  /** ../../tables/item-table.ts describes the values of items. */
  function endOf(extent: Extent): (...row: Row) => boolean {
    let [count, bytes] = [0, 0]
    return (key, value) => {
      if (extent.hasItems && value[0] === 0) return false
      count += extent.hasGroups ? 1 + 256 * key.charCodeAt(key.length - 2) + key.charCodeAt(key.length - 1) : 1
      bytes += extent.hasItems ? value.readUInt32BE(1) : value.length
      return count >= extent.rows || bytes >= extent.bytes
    }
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
    /**
     * Returns whether the folder has a database, whose creation ends with its file of options. One that `isDurable` was
     * created completely. It also completes a `release` that a crash has interrupted.
     */
    exists(folder: string, isDurable: boolean): boolean {
      restore(folder)
      if (!fs.existsSync(join(folder, 'CURRENT'))) return false
      return isDurable || fs.readdirSync(folder).some(name => /^OPTIONS-\d+$/.test(name))
    },

    /** Opens a database, and returns the rows of the spans. */
    open(id: number, opening: Opening, spans: Span[]): ArrayBuffer[] {
      const earlier = opening.writeBufferBytes === undefined ? [] : blobs.namesIn(opening.folder)
      const database = handleOf(id, opening)
      if (earlier.length > 0) blobs.deleteUnfinished(opening.folder, earlier, blobs.live(database))
      return spans.map(span => pack(range(database, span, { fillCache: false })).rows)
    },

    /** Prepares a new thread for reads. */
    attach: (id: number, opening: Opening): void => void handleOf(id, opening),

    /**
     * The thread of a range opens its handle with the first read. `waitedMs` is 0 unless this thread read a device. It
     * omits the wait for a CPU, which further threads would only lengthen.
     */
    read(id: number, opening: Opening, { extent, parts, options, findsGap }: RangeRequest): PackedRows {
      const database = handleOf(id, opening)
      const cost: Cost = { ms: 0, wastedMs: 0 }
      const queuedBefore = queuedNs()
      const { rows, isComplete } = pack(timed(range, database, parts, options, cost), endOf(extent))
      const hasRead = cost.ms >= SLOW_MS && hasReadDevice()
      const waitedMs = hasRead ? Math.max(0, cost.wastedMs - (queuedNs() - queuedBefore) / 1e6) : 0
      const { slowest } = cost
      const hasGaps = slowest?.part.from !== extent.from || slowest.part.to !== extent.to
      const mayBeGap = findsGap && slowest && (!hasRead || hasGaps || slowest.ms >= DEVICE_MS)
      const gap = mayBeGap ? findGap(range, database, slowest) : undefined
      return { rows, isComplete, cost, waitedMs, gap }
    },

    hash(id: number, opening: Opening, span: Span, maxBytes: number): HashedItems | undefined {
      return hashOf(range(handleOf(id, opening), span, { fillCache: false, readaheadSize: 128 * 1024 }), maxBytes)
    },

    /** Closes a handle that is not the last one of its database. */
    detach(id: number): void {
      const database = handles.get(id)
      handles.delete(id)
      database?.close()
    },

    /** Closes the last handle. RocksDB's own logs take more space than a small table, and are kept only after errors. */
    close(id: number, { binding }: Opening, keepsLogs: boolean): void {
      const database = handles.get(id)
      handles.delete(id)
      if (!database) return
      const { path, readOnly } = database
      if (readOnly) return void database.close()
      const live = blobs.live(database)
      let isReleased = false
      try {
        closeFully(database, live, () => registry(binding))
      } catch {
        release(database, path)
        isReleased = true
      }
      blobs.deleteUnfinished(path, blobs.namesIn(path), live)
      if (isReleased || keepsLogs || !fs.existsSync(path)) return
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
  }
}

export function unpackRows(bytes: ArrayBuffer): Row[] {
  const packed = Buffer.from(bytes)
  const rows: Row[] = []
  for (let at = 0; at < packed.length; ) {
    const valueAt = at + 8 + packed.readUInt32LE(at)
    const end = valueAt + packed.readUInt32LE(at + 4)
    rows.push([packed.toString('latin1', at + 8, valueAt), packed.subarray(valueAt, end)])
    at = end
  }
  return rows
}
