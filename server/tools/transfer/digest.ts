/** Reduces items to digests that do not depend on how a server spells or orders their values. */
import { hash } from 'node:crypto'
import { type AttributeValue, getOwn, type Item } from '../../data/model/item.ts'
import { normalizeNumber } from '../../data/model/number.ts'

export const ABSENT = ''

/** DynamoDB does not delete an item whose expiry time is older than this. */
const OLDEST_EXPIRY_SECONDS = 5 * 365 * 86_400

/** Returns whether the time to live may delete the item at any moment. */
export function isExpired(item: Item, timeToLive: string | undefined, now: number): boolean {
  if (timeToLive === undefined) return false
  const age = now / 1000 - Number(getOwn(item, timeToLive)?.N)
  return age > 0 && age < OLDEST_EXPIRY_SECONDS
}

/** An expired item counts as absent, because the two sides delete it at different times. */
export function digestOf(item: Item | undefined, timeToLive: string | undefined, now: number): string {
  if (!item || isExpired(item, timeToLive, now)) return ABSENT
  return hash('sha256', JSON.stringify(canonicalMap(item)), 'base64')
}

function canonicalMap(map: Item): unknown[] {
  return Object.keys(map)
    .sort()
    .map(name => [name, canonical(map[name]!)])
}

function canonical(value: AttributeValue): unknown {
  if (value.N !== undefined) return { N: normalizeNumber(value.N) }
  if (value.M) return { M: canonicalMap(value.M) }
  if (value.L) return { L: value.L.map(canonical) }
  if (value.SS) return { SS: value.SS.toSorted() }
  if (value.BS) return { BS: value.BS.toSorted() }
  if (value.NS) return { NS: value.NS.map(normalizeNumber).sort() }
  return value
}
