/** The engine of `--in-memory`. Each database starts empty, and ends when it is closed. */
import { SortedRows } from '../keyspace/sorted-rows.ts'
import type { Change, Database, Engine, Extent, Key, Later, Priority, ReadAhead, Row, Span } from './engine.ts'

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

  async compactSlowSpan(): Promise<boolean> {
    return false
  }

  async sync(): Promise<void> {}
  async checkpoint(): Promise<void> {}
  async compact(): Promise<void> {}
  async suspend(): Promise<void> {}
  async resume(): Promise<void> {}
  async close(): Promise<void> {}
}
