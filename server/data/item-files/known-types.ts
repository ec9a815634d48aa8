/** Collects the types that attributes already have, so that a file without types does not give them others by accident. */
import { type AttributeType, type AttributeValue, type Item, typeOf } from '../model/item.ts'

/** `hasInnerSets` says that a list or map contains a set or a binary value. */
export type KnownTypes = Map<string, { types: Set<AttributeType>; hasInnerSets?: boolean }>

/** This many items of a table, and of each earlier file, are looked at. */
export const SAMPLED_ITEMS = 1000
const MAX_NAMES = 20_000
/** A page of a scan has up to 1 MB. This bounds the time and the read capacity that a sample takes. */
const MAX_PAGES = 16

/** `note` says that fewer items were looked at than usual. */
export type Sample = { known: KnownTypes; note?: string }
type Page = { Items?: Item[]; LastEvaluatedKey?: Item }

/** `scan` adds the table's name to its input. Errors: those of `scan`. */
export async function sampleTable(scan: (input: object) => Promise<Page>): Promise<Sample> {
  const known: KnownTypes = new Map()
  let page: Page = {}
  let count = 0
  for (let pages = 0; pages < MAX_PAGES; pages++) {
    page = await scan({ Limit: SAMPLED_ITEMS - count, ConsistentRead: true, ExclusiveStartKey: page.LastEvaluatedKey })
    addTypes(known, page.Items ?? [])
    count += page.Items?.length ?? 0
    if (!page.LastEvaluatedKey || count >= SAMPLED_ITEMS) return { known }
  }
  return {
    known,
    note: `The types of the attributes are compared with only ${count} items of the table, because these are large.`,
  }
}

export function noSample(reason: string): Sample {
  return {
    known: new Map(),
    note: `The types of the attributes are not compared with those in the table, because ${reason}.`,
  }
}

export function merged(...all: KnownTypes[]): KnownTypes {
  const known: KnownTypes = new Map()
  for (const [name, { types, hasInnerSets }] of all.flatMap(each => [...each])) {
    const before = known.get(name)
    known.set(name, {
      types: new Set([...(before?.types ?? []), ...types]),
      hasInnerSets: hasInnerSets || before?.hasInnerSets,
    })
  }
  return known
}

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
