/** The engine of `--in-memory`. Each database starts empty, and ends when it is closed. */
import { SortedRows } from '../keyspace/sorted-rows.ts'
import type {
  Change,
  Counted,
  Database,
  Discarded,
  Engine,
  Extent,
  Key,
  Later,
  Priority,
  ReadAhead,
  Row,
  Span,
} from './engine.ts'

export const memoryEngine: Engine = {
  open: async () => ({ database: new MemoryDatabase(), resident: [] }),
  close: async () => {},
}

export class MemoryDatabase implements Database {
  bytes = 0
  garbageBytes = 0
  largeValueBytes = 0
  hasSlowSpan = false
  isSuspended = false
  isBusy = false
  protected rows = new SortedRows<Buffer>()

  get(key: Key): Buffer | undefined {
    return this.rows.get(key)
  }

  range(span: Span): Iterable<Row> {
    return this.rows.range(span)
  }

  fetch(key: Key): Later<Buffer | undefined> {
    return this.get(key)
  }

  readAhead(_extent: Extent, _priority: Priority): Promise<ReadAhead> | undefined {
    return undefined
  }

  isOverloaded(): boolean {
    return false
  }

  async write(changes: Change[]): Promise<void> {
    for (const [key, value] of changes) {
      // A view would keep its whole pool of buffers alive.
      if (value) this.rows.set(key, Buffer.from(new Uint8Array(value).buffer))
      else this.rows.delete(key)
    }
  }

  async copy(_to: string): Promise<void> {
    throw new Error('a partition in memory has no files to copy')
  }

  async count(span: Span, limit: number): Promise<Counted> {
    return countIn(this.rows, span, limit)
  }

  async discard(span: Discarded, limit: number): Promise<Key> {
    const { keys, next } = discardedIn(this.rows, span, limit)
    for (const key of keys) this.rows.delete(key)
    return next
  }

  async compactSlowSpan(): Promise<boolean> {
    return false
  }

  async sync(): Promise<void> {}
  async checkpoint(): Promise<void> {}
  async compact(): Promise<void> {}
  async compactSpan(): Promise<void> {}
  async suspend(): Promise<void> {}
  async resume(): Promise<void> {}
  async close(): Promise<void> {}
}

/** See `Database.count`. */
export function countIn(rows: SortedRows<Buffer>, span: Span, limit: number): Counted {
  const heads = rows.range(span).filter(([, value]) => value[0] !== 0)
  const page = heads.take(limit + 1).toArray()
  const [next] = page.splice(limit)
  const bytes = page.reduce((sum, [, value]) => sum + value.readUInt32BE(1), 0)
  return { items: page.length, bytes, next: next?.[0] ?? span.to }
}

/** Returns the keys that `Database.discard` deletes, and its result. */
export function discardedIn(rows: SortedRows<Buffer>, span: Discarded, limit: number): { keys: Key[]; next: Key } {
  const keys = Array.from(rows.range(span).take(limit + 1), ([key]) => key)
  const [next = span.to] = keys.splice(limit)
  const { kept } = span
  if (!kept) return { keys, next }
  const isKept = (hash: number) => hash >= kept.from && hash < kept.to
  return { keys: keys.filter(key => !isKept(Buffer.from(key, 'latin1').readUInt32BE(kept.at))), next }
}
