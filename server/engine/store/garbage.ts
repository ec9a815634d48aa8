/** Estimates how much space a compaction would free, and deletes the rows of cleared tables. */
import type { Keyspace } from './keyspace/keyspace.ts'
import type { Loader } from './keyspace/loader.ts'
import type { Tables } from './tables/tables.ts'

const DELETED = 'deleted'
const CLEARABLE = ['expiry', 'stamp', 'outbox'] as const
/** A row takes about this much more than its value, and so does the mark of its deletion. */
const ROW_BYTES = 50
/** The engine's own compactions keep the remains of the log tail below this size. */
const MAX_TAIL_BYTES = 128 * 1024 * 1024

export class Garbage {
  readonly #keyspace: Keyspace
  readonly #loader: Loader
  readonly #tables: Tables
  /** The bytes of the rows that were deleted since the last compaction. Each commit saves the number. */
  #deleted: number
  #tail = 0
  /** The sweep has deleted the keys up to here. */
  #sweptTo: { sweep: string; key: string } | undefined

  constructor(keyspace: Keyspace, loader: Loader, tables: Tables) {
    this.#keyspace = keyspace
    this.#loader = loader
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

  get hasClearedRows(): boolean {
    return CLEARABLE.some(name => this.#tables.settings.get(`generations:${name}`) && this.#tables.get(name).cleared)
  }

  /** Loads up to `limit` cleared rows, and returns the change that deletes them. Errors: those of `Loader`. */
  async loadCleared(limit: number): Promise<() => void> {
    const cleared = CLEARABLE.map(name => this.#tables.get(name).cleared).find(Boolean)
    if (!cleared) return () => {}
    const spans = cleared.spans.toSorted((a, b) => (a.from < b.from ? -1 : 1))
    // The sweep begins anew if the table is cleared again, or if a page may have been undone.
    const sweep = [this.#keyspace.undone, ...spans.map(({ to }) => to)].join()
    const after = this.#sweptTo?.sweep === sweep ? this.#sweptTo.key : ''
    for (const { from, to } of spans) {
      const extent = { from: from > after ? from : `${after}\0`, to, rows: limit, bytes: Number.POSITIVE_INFINITY }
      const rows = await this.#loader.span(extent, 'background', rows => Iterator.from(rows()).take(limit).toArray())
      if (rows.length === 0) continue
      return () => {
        for (const [key, value] of rows) {
          this.#keyspace.set(key, null)
          this.add(value.length)
        }
        this.#sweptTo = { sweep, key: rows.at(-1)![0] }
      }
    }
    return cleared.swept
  }
}
