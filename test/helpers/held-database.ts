/** A database in memory whose commits and reads can be held up or made to fail. */
import type {
  Change,
  Engine,
  Extent,
  Key,
  Later,
  Priority,
  ReadAhead,
  Row,
} from '../../server/engine/store/engines/engine.ts'
import { MemoryDatabase } from '../../server/engine/store/engines/memory.ts'

export class HeldDatabase extends MemoryDatabase {
  /** These are awaited before and after the changes of a commit are stored, and before a checkpoint. */
  beforeWrite: () => unknown = () => {}
  afterWrite: () => unknown = () => {}
  beforeCheckpoint: () => unknown = () => {}
  /** While this is set, reads work as on a slow disk. It is awaited after the rows have been read. */
  afterRead: (() => unknown) | undefined
  /** The kinds of the slow reads so far: `key`, or the priority of a range. */
  readonly loads = new Set<Priority | 'key'>()

  /** An engine that opens this database once. */
  get engine(): Engine {
    return { open: async () => ({ database: this, resident: [] }), close: async () => {} }
  }

  override async write(changes: Change[]): Promise<void> {
    await this.beforeWrite()
    await super.write(changes)
    await this.afterWrite()
  }

  override async checkpoint(): Promise<void> {
    await this.beforeCheckpoint()
  }

  override fetch(key: Key): Later<Buffer | undefined> {
    const value = this.rows.get(key)
    return this.afterRead ? this.#late('key', value) : value
  }

  override readAhead(extent: Extent, priority: Priority): Promise<ReadAhead> | undefined {
    if (!this.afterRead) return undefined
    const rows: Row[] = this.rows.range(extent).take(extent.rows).toArray()
    return this.#late(priority, { rows, isComplete: rows.length < extent.rows })
  }

  async #late<T>(kind: Priority | 'key', result: T): Promise<T> {
    this.loads.add(kind)
    await this.afterRead!()
    return result
  }
}
