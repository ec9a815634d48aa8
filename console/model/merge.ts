/** Combines two people's edits of one item, down to the members of maps, sets and lists. */
import { commonLength } from './differences.ts'
import type { Item, Value, ValueType } from './types.ts'
import { attribute, signature, typeOf } from './values.ts'

/** Both items have all edits that fit together. They differ only in conflicts, where each has its own side's value. */
export type Merged = { mine: Item; theirs: Item }

type Side = keyof Merged
type Versions<T> = Record<'base' | Side, T>
/** The elements of the base from `start` to before `end` were replaced by `elements`. */
type Stretch = { start: number; end: number; elements: Value[] }

export function mergeChanges(base: Item, mine: Item, theirs: Item): Merged {
  const versions = { base, mine, theirs }
  return { mine: mergeMaps(versions, 'mine'), theirs: mergeMaps(versions, 'theirs') }
}

function each<T, U>({ base, mine, theirs }: Versions<T>, part: (version: T) => U): Versions<U> {
  return { base: part(base), mine: part(mine), theirs: part(theirs) }
}

function mergeMaps(maps: Versions<Item>, winner: Side): Item {
  const names = [...new Set([...Object.keys(maps.theirs), ...Object.keys(maps.mine)])]
  const entries = names.map(name => [
    name,
    mergeValues(
      each(maps, map => attribute(map, name)),
      winner,
    ),
  ])
  return Object.fromEntries(entries.filter(([, value]) => value))
}

function mergeValues(values: Versions<Value | undefined>, winner: Side): Value | undefined {
  const { base, mine, theirs } = values
  const signatures = each(values, signature)
  if (signatures.mine === signatures.base) return theirs
  if (signatures.theirs === signatures.base || signatures.theirs === signatures.mine) return mine
  const type = mine && typeOf(mine)
  if (!type || !theirs?.[type] || (base && !base[type])) return values[winner]
  if (type === 'M')
    return {
      M: mergeMaps(
        each(values, value => value?.M ?? {}),
        winner,
      ),
    }
  if (type === 'L')
    return {
      L: mergeLists(
        each(values, value => value?.L ?? []),
        winner,
      ),
    }
  if (type === 'SS' || type === 'NS' || type === 'BS')
    return mergeSets(
      type,
      each(values, value => new Set(value?.[type])),
    )
  return values[winner]
}

/** A set cannot be empty, so it goes with its last member. */
function mergeSets(type: ValueType, { base, mine, theirs }: Versions<Set<string>>): Value | undefined {
  const members = [...new Set([...theirs, ...mine])].filter(
    member => !base.has(member) || (mine.has(member) && theirs.has(member)),
  )
  return members.length > 0 ? { [type]: members } : undefined
}

/** Elements have no names, so edits are combined only where it is evident which elements they concern. */
function mergeLists(lists: Versions<Value[]>, winner: Side): Value[] {
  const { base } = lists
  const signatures = each(lists, list => list.map(signature))
  function stretchOf(side: Side): Stretch {
    const start = commonLength(signatures.base, signatures[side])
    const rest = commonLength(signatures.base.slice(start).reverse(), signatures[side].slice(start).reverse())
    return { start, end: base.length - rest, elements: lists[side].slice(start, lists[side].length - rest) }
  }
  const stretches = [stretchOf('theirs'), stretchOf('mine')].sort((a, b) => a.start - b.start || a.end - b.end)
  const [first, second] = stretches as [Stretch, Stretch]
  // Two insertions at one place may be the same one in part, as after a save whose answer was lost.
  const inserted = new Set(first.start === second.end ? first.elements.map(signature) : [])
  if (first.end <= second.start && !second.elements.some(element => inserted.has(signature(element))))
    return [
      ...base.slice(0, first.start),
      ...first.elements,
      ...base.slice(first.end, second.start),
      ...second.elements,
      ...base.slice(second.end),
    ]
  const known = new Set(signatures.base)
  const hasMoved = (side: Side) =>
    lists[side].length !== base.length ||
    signatures[side].some((own, i) => own !== signatures.base[i] && known.has(own))
  if (hasMoved('mine') || hasMoved('theirs')) return lists[winner]
  return base.flatMap(
    (_, i) =>
      mergeValues(
        each(lists, list => list[i]),
        winner,
      ) ?? [],
  )
}
