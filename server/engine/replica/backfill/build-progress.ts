/**
 * Tells how far a replica's rows have been sent to a new global index. Followers know it too, from the logged cursor.
 * No item is read for it, because every follower would start a thread for that read just when the build begins.
 */

import type { StoreReader } from '../../store/reader.ts'
import { builtBelowOf } from '../indexes/backfill-cursor.ts'
import type { Applier } from '../log/applier.ts'

/** `index` is the ID of the index. Of the partition's `items`, those with a hash below `builtBelow` have been sent. */
export type BuildReport = { index: string; builtBelow: number; items: number }

export class BuildProgress {
  readonly #reader: StoreReader
  readonly #applier: Pick<Applier, 'schema' | 'state'>
  #last: { position: number; report: BuildReport } | undefined

  constructor(reader: StoreReader, applier: Pick<Applier, 'schema' | 'state'>) {
    this.#reader = reader
    this.#applier = applier
  }

  /**
   * Returns undefined if no index is being built. The store is read only after new entries, so an idle store stays
   * closed.
   */
  report(): BuildReport | undefined {
    const { schema, state } = this.#applier
    // A table gets one new index at a time.
    const index = schema?.backfill.find(id => id !== schema.handing)
    if (index === undefined) return undefined
    if (this.#last?.position === state.position) return this.#last.report
    try {
      const report = { index, builtBelow: builtBelowOf(this.#reader, schema!)![index]!, items: state.items }
      this.#last = { position: state.position, report }
      return report
    } catch {
      // The backfill reports the errors of the store. They must not fail the report of the whole node.
      return { index, builtBelow: 0, items: state.items }
    }
  }
}
