/** The TTL index stores when each item expires. It is empty unless TTL is enabled. */

import type { Expiry } from './rows.ts'
import type { StoreParts } from './store-parts.ts'
import type { Rows } from './tables/definitions.ts'
import type { Remembered, Tables } from './tables/tables.ts'

/** The earliest time from `from` on. Earlier items stay in the index, because they are too old to be deleted. */
type Next = { from: number; time: number }

export class ExpiryReader {
  readonly #tables: Tables
  readonly #next: Remembered<Next>
  #from = 0

  constructor({ tables }: StoreParts) {
    this.#tables = tables
    this.#next = tables.remember(['expiry'], () => {
      const [first] = tables.get('expiry').index.rows({ from: [this.#from] })
      return nextOf(this.#from, first)
    })
  }

  /** Returns false if it is known, without a read, that no item expires from `from` up to `time`. */
  mayBeDue(from: number, time: number): boolean {
    const next = this.#next.isKnown() && this.#next.get()
    return !next || from < next.from || next.time < time
  }

  /**
   * Returns the items after the cursor `after` that expire before `time`, ordered by time and key, among the next `limit`
   * rows. `next` is the cursor if more may follow. A sweep begins with an empty key. Errors: those of `Loader`.
   */
  async due(after: Expiry, time: number, limit: number): Promise<{ items: Expiry[]; next?: Expiry }> {
    const tables = this.#tables
    const isFirst = after.key.length === 0
    return tables.get('expiry').index.load({ after: [after.expires, after.key] }, { rows: limit }, rows => {
      const due: Expiry[] = []
      let first: Rows['expiry'] | undefined
      for (const row of rows().take(limit)) {
        first ??= row
        if (row[1] >= time) break
        due.push({ expires: row[1], key: Buffer.from(row[0]) })
      }
      if (isFirst) this.#next.set(nextOf((this.#from = after.expires), first))
      return { items: due.filter(({ key }) => tables.own.has(key)), next: due[limit - 1] }
    })
  }
}

function nextOf(from: number, first: Rows['expiry'] | undefined): Next {
  return { from, time: first?.[1] ?? Number.POSITIVE_INFINITY }
}

/** Writes the TTL index. Only apply uses it. */
export class ExpiryWriter {
  readonly #tables: Tables

  constructor({ tables }: StoreParts) {
    this.#tables = tables
  }

  /** `expires` is null for an item that never expires. This reads the old time. */
  set(key: Uint8Array, expires: number | null): void {
    const table = this.#tables.get('expiry')
    const old = table.get(key)
    if ((old?.[1] ?? null) === expires) return
    if (old) table.delete(old)
    if (expires !== null) table.put([key, expires])
  }

  clear(): void {
    this.#tables.get('expiry').clear()
  }
}
