/** Caches parsed expressions by text, because applications repeat a few expressions. */
import { BoundedCache } from '../../base/collections/bounded-cache.ts'

/** A syntax tree is a few dozen times as large as its text. */
const GENERATION_CHARACTERS = 128 * 1024
/** A short text counts as this long, which bounds the number of entries. */
const MIN_CHARACTERS = 256

/** Memoizes a parser. Errors are not cached. */
export function remember<Label, Result>(parse: (label: Label, text: string) => Result): typeof parse {
  const cache = new BoundedCache<Result>(GENERATION_CHARACTERS)
  return (label, text) => cache.get(text) ?? cache.put(text, parse(label, text), Math.max(text.length, MIN_CHARACTERS))
}
