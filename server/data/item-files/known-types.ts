/** Collects the types that attributes already have, so that a file without types does not give them others by accident. */
import { type AttributeType, type AttributeValue, type Item, typeOf } from '../model/item.ts'

/** `hasInnerSets` says that a list or map contains a set or a binary value. */
export type KnownTypes = Map<string, { types: Set<AttributeType>; hasInnerSets?: boolean }>

/** This many items of a table, and of each earlier file, are looked at. */
export const SAMPLED_ITEMS = 1000
const MAX_NAMES = 20_000

export function addTypes(known: KnownTypes, items: Item[]): KnownTypes {
  for (const item of items)
    for (const name in item) {
      addType(known, name, typeOf(item[name]!))
      const attribute = known.get(name)
      if (attribute) attribute.hasInnerSets ||= hasInnerSets(item[name]!)
    }
  return known
}

/** NULL stands for a missing value of any type. */
export function addType(known: KnownTypes, name: string, type: AttributeType): void {
  if (type === 'NULL') return
  // A part of a string keeps the whole string in memory, and a clone does not.
  if (!known.has(name) && known.size < MAX_NAMES) known.set(structuredClone(name), { types: new Set() })
  known.get(name)?.types.add(type)
}

/** The readers and the server have limited the depth of the value. */
export function hasInnerSets({ L, M }: AttributeValue): boolean {
  if (!L && !M) return false
  return Object.values(L ?? M!).some(inner => /^(B|[SNB]S)$/.test(typeOf(inner)) || hasInnerSets(inner))
}
