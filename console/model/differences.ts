/** Finds the innermost places at which two versions of an item differ. */
import { shortened } from './format.ts'
import type { Item, Value } from './types.ts'
import { attribute, changedNames, literal, setMembers, typeOf } from './values.ts'

/** The values are shortened literals. For a set, they are the removed and the added members. */
export type Difference = { path: string; before?: string; after?: string }

const MAX_LENGTH = 100
/** Long values are shown from this many characters before their first difference. */
const CONTEXT = 20

export function differences(before: Item, after: Item, parent = ''): Difference[] {
  return changedNames(before, after).flatMap(name => {
    const step = shortened(/^[\p{L}\d_-]+$/u.test(name) ? name : literal({ S: name }), MAX_LENGTH)
    return between(parent ? `${parent}.${step}` : step, attribute(before, name), attribute(after, name))
  })
}

function between(path: string, before: Value | undefined, after: Value | undefined): Difference[] {
  if (before?.M && after?.M) return differences(before.M, after.M, path)
  if (before?.L && after?.L) return betweenLists(path, before.L, after.L)
  if (before && after && typeOf(before) === typeOf(after) && setMembers(before))
    return [{ path: `${path} (members)`, before: onlyIn(before, after), after: onlyIn(after, before) }]
  const [old, current] = [before, after].map(value => value && literal(value))
  const isLong = old && current && Math.max(old.length, current.length) > MAX_LENGTH
  const skipped = isLong ? commonLength(old, current) - CONTEXT : 0
  const excerpt = (text?: string) => text && shortened(skipped > 0 ? `…${text.slice(skipped)}` : text, MAX_LENGTH)
  return [{ path, before: excerpt(old), after: excerpt(current) }]
}

/** Elements at the end that are equal have only moved, so an insertion is one difference. */
function betweenLists(path: string, before: Value[], after: Value[]): Difference[] {
  const [old, current] = [before.map(literal), after.map(literal)]
  const start = commonLength(old, current)
  const moved = commonLength(old.slice(start).reverse(), current.slice(start).reverse())
  const [left, right] = [before.slice(0, old.length - moved), after.slice(0, current.length - moved)]
  return Array.from({ length: Math.max(left.length, right.length) }, (_, i) =>
    left[i] && right[i] && old[i] === current[i] ? [] : between(`${path}[${i}]`, left[i], right[i]),
  ).flat()
}

function onlyIn(set: Value, other: Value): string | undefined {
  const others = new Set(setMembers(other)!.map(literal))
  const members = setMembers(set)!.map(literal)
  return shortened(members.filter(member => !others.has(member)).join(', '), MAX_LENGTH) || undefined
}

export function commonLength<T>(a: ArrayLike<T>, b: ArrayLike<T>): number {
  let length = 0
  while (length < a.length && a[length] === b[length]) length++
  return length
}
