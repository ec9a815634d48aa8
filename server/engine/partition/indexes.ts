/** Derives index changes from an item change. */

import { billedVectorBytes, indexWriteUnits } from '../../data/capacity/units.ts'
import { globalIndexKey, localIndexKey } from '../../data/codec/key.ts'
import { vectorRow, vectorRowKey } from '../../data/codec/vector-row.ts'
import { getOwn, type Item, setOwn } from '../../data/model/item.ts'
import { isIndexed } from '../../data/model/key.ts'
import { type IndexSchema, projectedNames, type TableSchema } from '../../data/model/schema.ts'
import { itemSize, sizeOf, utf8Size } from '../../data/model/size.ts'
import { floatsOf } from '../../data/model/vector.ts'
import type { Image } from '../store/rows.ts'
import type { IndexChange } from './entry.ts'
import { joinedImage } from './joined-image.ts'
import { localIndexNumber } from './schema.ts'

/** An item, parsed and as stored. */
export type StoredItem = Image & { item: Item }

/** The JSON and the size of one attribute with its name. */
type Member = { text: string; size: number }

/** The rows of an item with this much JSON share the texts of its attributes. */
const LARGE_ITEM = 64 * 1024
const membersByItem = new WeakMap<StoredItem, Map<string, Member>>()

export type IndexEffects = {
  local: IndexChange[]
  global: IndexChange[]
  units: Record<string, number>
  /** The billed bytes of the vector indexes that change. */
  vectorBytes?: Record<string, number>
  localBytes: number
}

/** Returns the index changes and write units for replacing `before` with `after`. Undefined means no item. */
export function indexEffects(
  table: TableSchema,
  before: StoredItem | undefined,
  after: StoredItem | undefined,
): IndexEffects {
  const effects: IndexEffects = { local: [], global: [], units: {}, localBytes: 0 }
  for (const index of table.indexes) {
    const old = before && indexRow(table, index, before)
    const now = after && indexRow(table, index, after)
    const sameKey = old !== undefined && now !== undefined && old.key.equals(now.key)
    const unchanged = sameKey && old.image.json === now.image.json
    const units = index.vector ? 0 : indexWriteUnits(old?.image.size, now?.image.size, sameKey, unchanged)
    if (units > 0) setOwn(effects.units, index.name, units)
    if (index.kind === 'LOCAL') effects.localBytes += now?.image.size ?? 0
    if (unchanged) continue
    const change = indexChange(table, index, sameKey, old, now)
    if (change) effects[index.kind === 'LOCAL' ? 'local' : 'global'].push(change)
    if (change && index.vector) setOwn((effects.vectorBytes ??= {}), index.name, billedBytesOf(change))
  }
  return effects
}

function billedBytesOf({ remove, put }: IndexChange): number {
  const written = put ? billedVectorBytes(Math.max(put.image!.size, put.before ?? 0)) : 0
  return written + (remove ? billedVectorBytes(remove.size) : 0)
}

export type IndexRow = { key: Buffer; image: Image; whole: boolean }

/** Returns the item's index row, or undefined if it is not indexed. `whole` means that all attributes are projected. */
export function indexRow(table: TableSchema, index: IndexSchema, stored: StoredItem): IndexRow | undefined {
  if (!isIndexed(index, stored.item)) return undefined
  if (index.vector) return vectorIndexRow(table, index, stored)
  const encode = index.kind === 'LOCAL' ? localIndexKey : globalIndexKey
  const key = encode(table.key, index, stored.item)
  const names = projectedNames(table.key, index)
  if (!names) return { key, image: stored, whole: true }
  return { key, image: projected(stored, name => names.has(name)), whole: false }
}

function vectorIndexRow(table: TableSchema, index: IndexSchema, stored: StoredItem): IndexRow {
  const { attribute } = index.vector!
  const names = projectedNames(table.key, index)
  const floats = floatsOf(getOwn(stored.item, attribute)!.L!)
  const vector = { opening: vectorRow(floats, '{'), size: utf8Size(attribute) + floats.byteLength }
  const image = projected(stored, name => name !== attribute && names?.has(name) !== false, vector)
  return { key: vectorRowKey(table.key, index, stored.item), image, whole: false }
}

/** Returns the image of some attributes, which include the key. `start` is what comes before the first of them. */
function projected(stored: StoredItem, has: (name: string) => boolean, start = { opening: '{', size: 0 }): Image {
  const names = Object.keys(stored.item).filter(has)
  if (stored.json.length < LARGE_ITEM) {
    const item: Item = {}
    for (const name of names) setOwn(item, name, stored.item[name]!)
    const json = JSON.stringify(item)
    return { json: start.size === 0 ? json : start.opening + json.slice(1), size: start.size + itemSize(item) }
  }
  const members = names.map(name => memberOf(stored, name))
  const pieces = members.flatMap(({ text }, i) => [i === 0 ? start.opening : ',', text])
  return joinedImage(
    [...pieces, '}'],
    members.reduce((sum, { size }) => sum + size, start.size),
  )
}

function memberOf(stored: StoredItem, name: string): Member {
  let members = membersByItem.get(stored)
  if (!members) membersByItem.set(stored, (members = new Map()))
  if (!members.has(name)) {
    const value = stored.item[name]!
    members.set(name, {
      text: `${JSON.stringify(name)}:${JSON.stringify(value)}`,
      size: utf8Size(name) + sizeOf(value),
    })
  }
  return members.get(name)!
}

function indexChange(
  table: TableSchema,
  index: IndexSchema,
  sameKey: boolean,
  old: IndexRow | undefined,
  now: IndexRow | undefined,
): IndexChange | undefined {
  if (!old && !now) return undefined
  const change: IndexChange = { index: index.kind === 'LOCAL' ? localIndexNumber(table, index.id) : index.id }
  if (old && !sameKey) change.remove = { key: old.key, size: old.image.size }
  if (now) {
    change.put = { key: now.key }
    if (!now.whole) change.put.image = now.image
    if (sameKey) change.put.before = old!.image.size
  }
  return change
}
