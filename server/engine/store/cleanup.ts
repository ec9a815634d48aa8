/**
 * Deletes the rows that nothing reads or writes any more: those of cleared tables, and foreign ones. A thread of the
 * engine does that directly in the database, because there may be many millions.
 */
import type { Discarded, Span } from './engines/engine.ts'
import type { ForeignSpan } from './foreign-rows.ts'
import type { Store } from './store.ts'
import { DEFINITIONS, type TableName } from './tables/definitions.ts'

const CLEARABLE = (Object.keys(DEFINITIONS) as TableName[]).filter(name => DEFINITIONS[name].isClearable)
const ALL_ROWS: Span = { from: '\0', to: '\xff' }

export type CleanupDeps = Pick<Store, 'tables' | 'loader' | 'foreign' | 'writer' | 'commit' | 'afterCommit'>

export class Cleanup {
  readonly #store: CleanupDeps
  readonly #isRetired: () => boolean
  /** The cursor in a cleared table is kept only in memory. */
  #cleared: { spans: ForeignSpan[]; swept(): void } | undefined

  /** `isRetired` tells whether the partition has ended for good, so that nobody will count its foreign items. */
  constructor(store: CleanupDeps, isRetired = () => false) {
    this.#store = store
    this.#isRetired = isRetired
  }

  /** These two are cheap, because a node asks every idle replica. */
  get hasDeadRows(): boolean {
    return this.#store.foreign.spans.length > 0 || this.#clearedTable !== undefined
  }

  /** The cleared tables of a split's child wait for its count too, so that no thread starts during the switch. */
  get isDue(): boolean {
    return !this.#awaitsCount && this.hasDeadRows
  }

  get #awaitsCount(): boolean {
    return this.#store.foreign.uncounted !== undefined && !this.#isRetired()
  }

  get #clearedTable(): TableName | undefined {
    const { tables } = this.#store
    return CLEARABLE.find(name => tables.settings.get(`generations:${name}`) && tables.get(name).cleared)
  }

  /** Deletes up to `rows` rows, or compacts what is done. Errors: those of the disk. */
  async step(rows: number): Promise<void> {
    const { tables, foreign } = this.#store
    const span = this.#awaitsCount ? undefined : foreign.spans[0]
    if (span) {
      const next = await this.#advance(span, rows)
      // There is one compaction, after the last span. The spans share their files, so a compaction after each would
      // rewrite the partition's own rows several times.
      if (next === undefined && foreign.spans.length === 1) await this.#compact(ALL_ROWS)
      return this.#save(() => foreign.advance(span, next))
    }
    const name = this.#clearedTable
    if (!name) return
    const { spans, swept } = tables.get(name).cleared!
    const cleared = (this.#cleared ??= { spans: spans.map(span => ({ ...span, next: span.from })), swept })
    const first = cleared.spans[0]!
    const next = await this.#advance(first, rows)
    if (next === undefined && first.next !== first.from) await this.#compact(first)
    if (next === undefined) cleared.spans.shift()
    else first.next = next
    if (cleared.spans.length > 0) return
    this.#cleared = undefined
    await this.#save(cleared.swept)
  }

  /**
   * Returns the key at which the span continues, or undefined if it is done. The commit that precedes the deletion has
   * the change that made the rows dead, so no crash leaves the deletion without it.
   */
  async #advance({ next, ...span }: ForeignSpan, rows: number): Promise<string | undefined> {
    const store = this.#store
    if (next === span.from && (await this.#isEmpty(span))) return undefined
    const rest: Discarded = { ...span, from: next }
    return next < span.to ? store.afterCommit(database => database.discard(rest, rows)) : undefined
  }

  #compact({ from, to }: Span): Promise<void> {
    return this.#store.afterCommit(database => database.compactSpan({ from, to }))
  }

  async #isEmpty({ from, to }: Span): Promise<boolean> {
    const isEmpty = ([first]: Iterable<unknown>) => first === undefined
    return this.#store.loader.span({ from, to, rows: 1, bytes: 1 }, 'background', rows => isEmpty(rows()))
  }

  async #save(change: () => void): Promise<void> {
    if (this.#store.loader.isClosed) return
    this.#store.writer.transaction(change)
    await this.#store.commit()
  }
}
