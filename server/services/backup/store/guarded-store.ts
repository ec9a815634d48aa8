/**
 * Notices a backup store that is empty or an older copy, for example an unmounted volume or a restored bucket.
 *
 * Every put or `PutBatch` is followed by a mark: a small object with a growing count. The put resolves when the
 * metadata names that mark. A store that has the named mark therefore has every object that a record can refer to.
 *
 * - Each process writes marks under its own name, so a deposed controller cannot lower the count of another.
 * - Marks alternate between two objects. The previous mark is read after the next one was written, so a store that is
 *   exchanged at any point in between is not taken for the right one.
 * - Any process's mark will do, if it was written after the put. A mark is written only after its predecessor was
 *   recorded, so the second mark that is recorded after a put was certainly written after it. A put therefore waits for
 *   two marks at most, however many processes write.
 * - Marks are never deleted, so metadata that went back in time still accepts the store.
 *
 * INV-B5  No put, delete or listing succeeds in a store that lacks an acknowledged object.
 */

import { SingleFlight } from '../../../base/async/single-flight.ts'
import type { Random } from '../../../base/random.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { ARCHIVES, BACKUPS, STORE_MARK, TABLES } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import {
  BucketDenied,
  getIfPresent,
  type ObjectEntry,
  ObjectMissing,
  type ObjectStore,
  type StoreGuard,
  StoreOutdated,
} from '../../../ports/objects/objects.ts'

/** `series` changes when the installation continues with another store. */
export type StoreMark = { series: string; writer: string; count: number }

/** `version` is that of the key, or 0 if nothing has been marked. */
type Recorded = { mark?: StoreMark; version: number }

const nameOf = ({ writer, count }: StoreMark) => `installations/marks/${writer}-${count % 2}`
const codeOf = ({ writer, count }: StoreMark) => `${writer.slice(-8)}-${count}`

/** Every method can also throw StoreOutdated and MetadataUnavailable. */
export class GuardedStore implements StoreGuard {
  readonly unguarded: ObjectStore
  isOutdated = false
  readonly #metadata: Metadata
  readonly #random: Random
  /** Concurrent calls share their checks and their marks. */
  readonly #checks = new SingleFlight(() => this.#check())
  readonly #marks = new SingleFlight(() => this.#advance())
  #writer: string | undefined
  /** The code of the loss that this process has last reported. */
  #code: string | undefined

  constructor(store: ObjectStore, { metadata, random }: { metadata: Metadata; random: Random }) {
    this.unguarded = store
    this.#metadata = metadata
    this.#random = random
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    await this.check()
    await this.unguarded.put(name, bytes)
    await this.#marks.run()
  }

  /**
   * Puts an object without a mark. Checking the store only serves to stop a job early, so the check runs beside the
   * put. It runs first if the previous check has failed.
   */
  async putUnmarked(name: string, bytes: Uint8Array): Promise<void> {
    if (this.isOutdated) await this.check()
    for (const result of await Promise.allSettled([this.check(), this.unguarded.put(name, bytes)]))
      if (result.status === 'rejected') throw result.reason
  }

  /** Readers verify what they get by its hash, so only a missing object needs a check. It would count as damage. */
  async *get(name: string): AsyncIterable<Uint8Array> {
    try {
      yield* this.unguarded.get(name)
    } catch (error) {
      if (!(error instanceof ObjectMissing)) throw error
      await this.check()
      // The right store may have returned just before the check.
      yield* this.unguarded.get(name)
    }
  }

  async *list(prefix: string): AsyncIterable<ObjectEntry> {
    await this.check()
    yield* this.unguarded.list(prefix)
    await this.check()
  }

  async delete(name: string): Promise<void> {
    await this.check()
    await this.unguarded.delete(name)
  }

  check(): Promise<void> {
    return this.#checks.run()
  }

  async markIfNeeded(): Promise<void> {
    if (!(await this.#recorded()).mark && (await this.#isNeeded())) await this.#marks.run()
  }

  async accept(code: string): Promise<void> {
    const { mark, version } = await this.#recorded()
    if (!mark || codeOf(mark) !== code) return
    // Under a new name, the previous store cannot have this mark, and is noticed if it returns.
    this.#writer = undefined
    await this.#record(await this.#writeNext(undefined), version)
  }

  async #check(): Promise<void> {
    for (;;) {
      const { mark, version } = await this.#recorded()
      if (!mark || (await this.#has(mark))) break
      if (await this.#isNeeded()) {
        const code = codeOf(mark)
        // A mark from just before the store was exchanged may still be on its way, and would change the reported code.
        // Recording the present mark again makes the commit of that late mark fail.
        const isReported = this.isOutdated && code === this.#code
        if (!isReported && !(await this.#record(mark, version))) continue
        this.isOutdated = true
        this.#code = code
        throw new StoreOutdated(code)
      }
      // Nothing is lost with the previous store, so nobody has to decide.
      await this.#metadata.commit({ guards: [{ key: STORE_MARK, version }], deletes: [STORE_MARK] })
    }
    this.isOutdated = false
  }

  async #advance(): Promise<void> {
    let first: StoreMark | undefined
    for (;;) {
      const { mark, version } = await this.#recorded()
      if (!mark) this.#writer = undefined
      if (mark?.series !== first?.series) first = mark
      try {
        const isCovered = mark && mark.count >= first!.count + 2
        const next = isCovered ? undefined : await this.#writeNext(mark)
        if (mark && !(await this.#has(mark))) throw new StoreOutdated(codeOf(mark))
        if (!next || (await this.#record(next, version))) return
      } catch (error) {
        // The mark may lie in the wrong store, or arrive late. It must never be the one that the metadata names.
        this.#writer = undefined
        // The store's permissions may not cover the folder. The store is then not guarded.
        if (!mark && error instanceof BucketDenied) return
        throw error
      }
    }
  }

  async #writeNext(last: StoreMark | undefined): Promise<StoreMark> {
    this.#writer ??= this.#random.uuid()
    const next = { series: last?.series ?? this.#writer, writer: this.#writer, count: (last?.count ?? 0) + 1 }
    // An attempt that arrives late would lower a later count, so its name is never written again.
    await this.unguarded.put(nameOf(next), Buffer.from(`${next.count}`), undefined, () => (this.#writer = undefined))
    return next
  }

  async #has(mark: StoreMark): Promise<boolean> {
    return Number((await getIfPresent(this.unguarded, nameOf(mark))) ?? 0) >= mark.count
  }

  async #recorded(): Promise<Recorded> {
    const entry = await this.#metadata.get(STORE_MARK)
    return { mark: entry && JSON.parse(entry.value), version: entry?.version ?? 0 }
  }

  #record(mark: StoreMark, version: number): Promise<boolean> {
    const key = STORE_MARK
    return this.#metadata.commit({ guards: [{ key, version }], puts: [{ key, value: JSON.stringify(mark) }] })
  }

  /** Whether a record refers to objects, or a job may have written some for a record that it has not yet saved. */
  async #isNeeded(): Promise<boolean> {
    for (const prefix of [ARCHIVES, BACKUPS]) if ((await this.#metadata.list(prefix)).length > 0) return true
    const tables = (await this.#metadata.list(TABLES)).map(({ value }) => JSON.parse(value) as TableRecord)
    return tables.some(({ pointInTimeRecovery, farewell }) => pointInTimeRecovery || farewell)
  }
}
