/**
 * The hashes that a store serves. The child of a split begins with all rows of its parent, and deletes the *foreign* ones
 * later, each replica in its own time.
 *
 * INV-G3  No read returns a foreign row. Ranges in the order of the items' keys are clamped here. The two indexes that
 * are ordered by time cannot be, so their readers ask `has`. Single keys are routed by their hash.
 */
import { hashRange } from '../../../data/codec/range.ts'
import type { Key, Span } from '../engines/engine.ts'
import { hashOf } from '../ranges.ts'
import type { Settings } from './settings.ts'

/** `to` is exclusive. */
export type Hashes = { from: number; to: number }

export const ALL_HASHES: Hashes = { from: 0, to: 2 ** 32 }
export const NO_HASHES: Hashes = { from: 0, to: 0 }

const SETTING = 'hashes'

/** Returns the key in the keyspace at which a table has an item's key. */
type KeyOf = (key: Uint8Array) => Key

export class OwnRange {
  readonly #settings: Settings

  constructor(settings: Settings) {
    this.#settings = settings
  }

  /** A store that has never had foreign rows is not limited. */
  get hashes(): Hashes {
    return this.#settings.get<Hashes>(SETTING) ?? ALL_HASHES
  }

  set hashes({ from, to }: Hashes) {
    this.#settings.set(SETTING, { from, to })
  }

  get isEmpty(): boolean {
    return this.hashes.from >= this.hashes.to
  }

  has(key: Uint8Array): boolean {
    const { from, to } = this.hashes
    const hash = hashOf(key)
    return hash >= from && hash < to
  }

  /** The result may be empty, but never ends before its beginning. */
  clamp(span: Span, keyOf: KeyOf): Span {
    const { hashes } = this
    if (hashes === ALL_HASHES) return span
    const own = spanOfHashes(hashes, keyOf)
    const [, from] = [span.from, own.from].sort() as [Key, Key]
    const [to] = [span.to, own.to].sort() as [Key, Key]
    return from < to ? { ...span, from, to } : { ...span, from, to: from }
  }
}

export function spanOfHashes(hashes: Hashes, keyOf: KeyOf): Span {
  const { from, to } = hashRange(hashes.from, hashes.to)
  return { from: keyOf(from), to: keyOf(to) }
}
