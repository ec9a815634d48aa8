/** Opens stores for tests, in memory or with the real engine. */
import type { ExecutionContext } from 'ava'
import type { Applier } from '../../server/engine/replica/log/applier.ts'
import { type Database, RESIDENT } from '../../server/engine/store/engines/engine.ts'
import { MemoryDatabase } from '../../server/engine/store/engines/memory.ts'
import { RocksEngine } from '../../server/engine/store/engines/rocksdb/rocksdb.ts'
import type { Image, Page, RowRange } from '../../server/engine/store/rows.ts'
import { Store, type StoreOptions } from '../../server/engine/store/store.ts'
import type { RowTable } from '../../server/engine/store/tables/item-table.ts'
import type { LoggedEntry } from '../../server/ports/log/log.ts'

export function memoryStore(partition = 'p', options: StoreOptions = {}): Store {
  return new Store(new MemoryDatabase(), [], ':memory:', partition, options)
}

/**
 * Returns an engine that closes, at the end of the test, the databases that are still open. Create their folder first,
 * so that it is removed after that.
 */
export function rocksEngine(t: ExecutionContext): RocksEngine {
  const engine = new TidyEngine()
  t.teardown(() => engine.close())
  return engine
}

/** This engine also closes the databases that are still open. */
export class TidyEngine extends RocksEngine {
  readonly #opened: Database[] = []

  override async open(path: string, partition: string) {
    const result = await super.open(path, partition)
    this.#opened.push(result.database)
    return result
  }

  override async close(): Promise<void> {
    for (const database of this.#opened.splice(0)) await database.close()
    await super.close()
  }
}

/** Opens a store on what has been committed to a database in memory, as after a restart. */
export function storeOn(database: Database, partition = 'p', options: StoreOptions = {}): Store {
  return new Store(database, [...database.range(RESIDENT)], ':memory:', partition, options)
}

export const ALL_ROWS: RowRange = { from: Buffer.of(0), to: Buffer.alloc(9, 0xff), maxBytes: 1e9 }

/** Reads a page on the calling thread. By default it has all items. */
export function readPage(store: Store, range: Partial<RowRange> = {}, table: RowTable = undefined): Page {
  const page = store.items.range(table, { ...ALL_ROWS, ...range })
  if (page instanceof Promise) throw new Error('the rows are not in memory')
  return page
}

/** Returns an image as plain data, whichever form its JSON has. */
export function plain(image: Image | undefined): Image | undefined {
  return image && { json: image.json, size: image.size }
}

/** Applies entries to a store that has no reason to wait. */
export function replay(applier: Applier, entries: LoggedEntry[]): void {
  if (!applier.tryReplay(entries)) throw new Error('the store does not take the entries now')
}
