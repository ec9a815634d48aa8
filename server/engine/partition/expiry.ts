/** The TTL rules. */
import { getOwn, type Item } from '../../data/model/item.ts'

/** Like DynamoDB, TTL ignores timestamps more than five years in the past. */
const MAX_AGE_SECONDS = 5 * 365 * 86_400

/** Returns the expiry in whole epoch seconds, or undefined if the attribute is not a usable number. */
export function expiryOf(item: Item, attribute: string): number | undefined {
  const number = getOwn(item, attribute)?.N
  if (number === undefined) return undefined
  const seconds = Math.floor(Number(number))
  return Number.isSafeInteger(seconds) ? seconds : undefined
}

/** Returns the interval [from, before) of epoch seconds that count as expired at `now` (epoch milliseconds). */
export function expired(now: number): { from: number; before: number } {
  const before = Math.floor(now / 1000)
  return { from: before - MAX_AGE_SECONDS, before }
}
