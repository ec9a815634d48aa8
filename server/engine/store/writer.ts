/**
 * The only way to change a partition's state. Only apply uses it. Readers see a change at once, and a later commit
 * writes it to the database. After a crash, the changes that were not committed are replayed from the log.
 */

import { ChangeWriter } from './changes.ts'
import { itemCell } from './encryption.ts'
import { ExpiryWriter } from './expiries.ts'
import { addTotals, type Totals } from './foreign-rows.ts'
import { decodeStoreFormat, encodeFormat, FORMAT_SETTING } from './format.ts'
import type { ItemEnds } from './item-ends.ts'
import type { AppliedState, Image } from './rows.ts'
import { StampWriter } from './stamps.ts'
import type { StoreParts } from './store-parts.ts'
import type { RowTable } from './tables/item-table.ts'
import { NO_HASHES } from './tables/own-range.ts'
import { TransactionWriter } from './transactions.ts'

export class StoreWriter {
  readonly transactions: TransactionWriter
  readonly changes: ChangeWriter
  readonly expiries: ExpiryWriter
  readonly stamps: StampWriter
  readonly #parts: StoreParts
  readonly #ends: ItemEnds

  constructor(parts: StoreParts, ends: ItemEnds) {
    this.#parts = parts
    this.#ends = ends
    this.transactions = new TransactionWriter(parts)
    this.changes = new ChangeWriter(parts)
    this.expiries = new ExpiryWriter(parts)
    this.stamps = new StampWriter(parts)
  }

  /** Runs `work` atomically. If it throws, its changes are undone. */
  transaction<T>(work: () => T): T {
    const { keyspace, encryption, written } = this.#parts
    try {
      return keyspace.atomically(() => {
        encryption.adoptKey()
        return work()
      })
    } catch (error) {
      this.#ends.forget()
      written.addAll()
      throw error
    }
  }

  /** In this and the next three methods, `before` is the size of the row that is replaced, if there is one. */
  put(key: Uint8Array, image: Image, before: number | undefined, cell?: Uint8Array): void {
    if (before === undefined) this.#ends.added(key)
    this.#put(undefined, key, image, before, cell)
  }

  delete(key: Uint8Array, before: number | undefined): void {
    this.#ends.deleted(key)
    this.#delete(undefined, key, before)
  }

  putLocal(index: number, key: Uint8Array, image: Image, before: number | undefined): void {
    this.#put(index, key, image, before)
  }

  deleteLocal(index: number, key: Uint8Array, before: number | undefined): void {
    this.#delete(index, key, before)
  }

  #put(table: RowTable, key: Uint8Array, image: Image, before: number | undefined, cell?: Uint8Array): void {
    const { tables, encryption, written, garbage } = this.#parts
    const { size } = image
    const stored = cell && encryption.accepts(cell) ? cell : encryption.encrypt(image.json, itemCell(table, key, size))
    written.add(key)
    tables.items(table).put(key, stored, size)
    if (before !== undefined && before > 2 * size) garbage.add(before - size)
  }

  #delete(table: RowTable, key: Uint8Array, before: number | undefined): void {
    const { tables, written, garbage } = this.#parts
    written.add(key)
    tables.items(table).delete(key)
    garbage.add(before ?? 0)
  }

  countLocal(index: number, items: number, bytes: number): void {
    const table = this.#parts.tables.get('local_statistics')
    const [, oldItems, oldBytes] = table.get(index) ?? [index, 0, 0]
    table.put([index, oldItems + items, oldBytes + bytes])
  }

  /** Makes the totals of a child exact; see foreign-rows.ts. */
  recount(state: AppliedState, correction: Totals): void {
    this.addToTotals(state, correction)
    this.#parts.foreign.uncounted = undefined
  }

  addToTotals(state: AppliedState, [items, ...locals]: Totals): void {
    state.items += items!.items
    state.bytes += items!.bytes
    for (const [number, { items, bytes }] of locals.entries()) this.countLocal(number, items, bytes)
  }

  totalsOf({ items, bytes }: AppliedState): Totals {
    const locals = this.#parts.tables.get('local_statistics').rows()
    return [{ items, bytes }, ...locals.map(([, items, bytes]) => ({ items, bytes }))]
  }

  /** Makes all items foreign. */
  empty(state: AppliedState): void {
    const { tables, foreign, written } = this.#parts
    if (tables.own.isEmpty) return
    const totals = this.totalsOf(state)
    foreign.narrow(NO_HASHES)
    this.recount(state, addTotals(totals, totals, -2))
    this.#ends.forget()
    written.addAll()
  }

  saveState({ position, chain, epoch, items, bytes, time = 0, steppedBackAt = 0 }: AppliedState): void {
    this.#parts.tables.get('state').put([position, chain, epoch, items, bytes, time, steppedBackAt])
  }

  /** Sets the layout unless the store has a later one. */
  raiseFormat(layout: number): void {
    const { settings } = this.#parts.tables
    const stored = decodeStoreFormat(settings.get<number>(FORMAT_SETTING) ?? 0)
    if (layout > stored.layout) settings.set(FORMAT_SETTING, encodeFormat({ ...stored, layout }))
  }

  markHiddenKeys(): void {
    const { settings } = this.#parts.tables
    const stored = decodeStoreFormat(settings.get<number>(FORMAT_SETTING)!)
    settings.set(FORMAT_SETTING, encodeFormat({ ...stored, hasHiddenKeys: true }))
  }

  saveConsumed(source: string, position: number): void {
    this.#parts.tables.get('consumed').put([source, position])
  }

  /** Sets the received position unless the stored one is higher. */
  raiseConsumed(source: string, position: number): void {
    this.saveConsumed(source, Math.max(position, this.#parts.tables.get('consumed').get(source)?.[1] ?? position))
  }

  /** An undefined value deletes the document. */
  saveDocument(name: string, value: unknown): void {
    const documents = this.#parts.tables.get('document')
    if (value === undefined) documents.delete([name])
    else documents.put([name, JSON.stringify(value)])
  }
}
