/** Caches parsed expressions by text, because applications repeat a few expressions. */

/** The limits apply per generation. A syntax tree is a few dozen times as large as its text. */
const MAX_ENTRIES = 500
const MAX_CHARACTERS = 128 * 1024

/**
 * Memoizes a parser. Two generations approximate LRU: an entry that is used moves to the young generation, and the old
 * one is dropped when the young one is full. Errors are not cached.
 */
export function remember<Label, Result>(
  parse: (label: Label, text: string) => Result,
): (label: Label, text: string) => Result {
  let young = new Map<string, Result>()
  let old = new Map<string, Result>()
  let characters = 0
  return (label, text) => {
    const known = young.get(text)
    if (known !== undefined) return known
    const result = old.get(text) ?? parse(label, text)
    if (young.size >= MAX_ENTRIES || characters + text.length > MAX_CHARACTERS) {
      old = young
      young = new Map()
      characters = 0
    }
    young.set(text, result)
    characters += text.length
    return result
  }
}
