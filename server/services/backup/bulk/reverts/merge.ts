/** Compares the images of an item by their top-level attributes. */
import { isDeepStrictEqual } from 'node:util'
import { getOwn, type Item, setOwn } from '../../../../data/model/item.ts'

/** Returns the names of the attributes that differ. */
export function differences(one: Item = {}, other: Item = {}): string[] {
  const names = new Set([...Object.keys(one), ...Object.keys(other)])
  return [...names].filter(name => !isDeepStrictEqual(getOwn(one, name), getOwn(other, name)))
}

/**
 * Gives `current` the old value of each attribute that the period has changed, unless it has changed again. `restored`
 * counts those attributes, and `kept` the others.
 */
export function merge(before: Item, after: Item | undefined, current: Item) {
  const item = { ...current }
  const [later, wrong] = [new Set(differences(after, current)), new Set(differences(before, current))]
  const damaged = differences(before, after).filter(name => wrong.has(name))
  const restored = damaged.filter(name => !later.has(name))
  for (const name of restored) {
    const old = getOwn(before, name)
    if (old) setOwn(item, name, old)
    else delete item[name]
  }
  return { item, restored: restored.length, kept: damaged.length - restored.length }
}
