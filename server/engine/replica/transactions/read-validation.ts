/**
 * Makes reads of several partitions atomic. Each partition is read and its keys are watched. If no watched key has
 * changed afterwards, all values were current at one instant between the last read and the first validation.
 */
import type { Clock } from '../../../base/clock.ts'
import { refusals } from '../../../data/model/error-texts.ts'
import type { Effect } from '../../partition/entry.ts'
import { MAX_BYTES, type ReadAnswer } from '../../partition/transaction.ts'
import type { StoreReader } from '../../store/reader.ts'
import type { Locks } from './locks.ts'

const LIFE_MS = 10_000

type Watch = { keys: Buffer[]; until: number; changed: Set<string> }

export class ReadValidation {
  readonly #reader: StoreReader
  readonly #locks: Locks
  readonly #clock: Clock
  readonly #epoch: number
  /** The watches by name, oldest first. */
  readonly #watches = new Map<string, Watch>()
  readonly #byKey = new Map<string, Set<Watch>>()
  #next = 1

  /** `epoch` distinguishes this leader's watches from those of other leaders. */
  constructor(reader: StoreReader, locks: Locks, clock: Clock, epoch: number) {
    this.#reader = reader
    this.#locks = locks
    this.#clock = clock
    this.#epoch = epoch
  }

  /**
   * Reads all keys atomically. With `watch`, they are watched until `changed` is called or the watch expires.
   * Errors: ValidationException as soon as the items exceed the size of a transaction.
   */
  read(keys: Buffer[], watch: boolean): ReadAnswer {
    const held = this.#held(keys)
    if (held.length > 0) return { held }
    let bytes = 0
    const images = keys.map(key => {
      const image = this.#reader.get(key)
      bytes += image?.size ?? 0
      if (bytes > MAX_BYTES) throw refusals.responseTooLarge()
      return image
    })
    return { images, watch: watch ? this.#begin(keys) : undefined }
  }

  /** Ends a watch and returns the indexes of the changed or locked keys. For an unknown watch it returns all. */
  changed(name: string, keys: Buffer[]): number[] {
    const watch = this.#watches.get(name)
    if (!watch) return keys.map((_, i) => i)
    this.#end(name, watch)
    const held = new Set(this.#held(keys))
    return places(keys, (key, i) => held.has(i) || watch.changed.has(nameOf(key)))
  }

  /** Marks the keys of applied effects as changed. */
  applied(effects: Effect[]): void {
    if (this.#watches.size === 0) return
    for (const { key } of effects) {
      const name = nameOf(key as Buffer)
      for (const watch of this.#byKey.get(name) ?? []) watch.changed.add(name)
    }
  }

  #held(keys: Buffer[]): number[] {
    return this.#locks.size === 0 ? [] : places(keys, key => this.#locks.holder(key) !== undefined)
  }

  #begin(keys: Buffer[]): string {
    const now = this.#clock.monotonic()
    for (const [name, watch] of this.#watches) {
      if (watch.until > now) break
      this.#end(name, watch)
    }
    const name = `${this.#epoch}.${this.#next++}`
    const watch: Watch = { keys, until: now + LIFE_MS, changed: new Set() }
    this.#watches.set(name, watch)
    for (const key of keys) {
      const watchers = this.#byKey.get(nameOf(key))
      if (watchers) watchers.add(watch)
      else this.#byKey.set(nameOf(key), new Set([watch]))
    }
    return name
  }

  #end(name: string, watch: Watch): void {
    this.#watches.delete(name)
    for (const key of watch.keys) {
      const watchers = this.#byKey.get(nameOf(key))
      watchers?.delete(watch)
      if (watchers?.size === 0) this.#byKey.delete(nameOf(key))
    }
  }
}

function nameOf(key: Buffer): string {
  return key.toString('latin1')
}

function places(keys: Buffer[], matches: (key: Buffer, i: number) => boolean): number[] {
  return keys.flatMap((key, i) => (matches(key, i) ? i : []))
}
