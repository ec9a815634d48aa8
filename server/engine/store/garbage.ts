/** Estimates how much space a compaction would free. */
import type { Keyspace } from './keyspace/keyspace.ts'
import type { Tables } from './tables/tables.ts'

const DELETED = 'deleted'
/** A row takes about this much more than its value, and so does the mark of its deletion. */
const ROW_BYTES = 50
/** The engine's own compactions keep the remains of the log tail below this size. */
const MAX_TAIL_BYTES = 128 * 1024 * 1024

export class Garbage {
  readonly #keyspace: Keyspace
  readonly #tables: Tables
  /** The bytes of the rows that were deleted since the last compaction. Each commit saves the number. */
  #deleted: number
  #tail = 0

  constructor(keyspace: Keyspace, tables: Tables) {
    this.#keyspace = keyspace
    this.#tables = tables
    this.#deleted = tables.settings.get<number>(DELETED) ?? 0
  }

  /** The space of deleted rows. The engine's own compactions may have freed some of it. */
  get deletedBytes(): number {
    const { bytes, garbageBytes } = this.#keyspace.database
    return Math.min(bytes, this.#deleted + garbageBytes)
  }

  /** Also counts the entries that have left the log tail. Any write leaves those, so they matter only on a tight disk. */
  get reusableBytes(): number {
    return Math.min(this.#keyspace.database.bytes, this.deletedBytes + Math.min(this.#tail, MAX_TAIL_BYTES))
  }

  add(bytes: number): void {
    this.#deleted += bytes + ROW_BYTES
  }

  addTail(bytes: number): void {
    this.#tail += bytes
  }

  save(): void {
    const { settings } = this.#tables
    if (this.#deleted !== (settings.get(DELETED) ?? 0)) settings.set(DELETED, this.#deleted)
  }

  /** Call this before a compaction, and the result after it. */
  compacting(): () => void {
    const [deleted, tail] = [this.#deleted, this.#tail]
    return () => {
      this.#deleted = Math.max(0, this.#deleted - deleted)
      this.#tail = Math.max(0, this.#tail - tail)
      this.save()
    }
  }
}
