/** Compares a revert with the model. The table's stream shows every write since the period, in the order of each item. */
import { isDeepStrictEqual } from 'node:util'
import type { Item } from '../../../server/data/model/item.ts'
import type { Json } from '../world.ts'
import { type Change, type Choice, eventOf, isSelected, type Verdict, verdictOf } from './model.ts'
import { DELETED_LATER } from './script.ts'

export type Items = Map<string, Item>

/** `skipped` has the keys of the listed items. */
export type Observed = { before: Items; after: Items; records: Json[]; operation: Json; skipped: string[] }

const COUNTS = ['Reverted', 'Merged', 'Overwritten', 'Unchanged', 'Expired', 'Skipped']

/** Throws unless the model explains every item and count. Returns the states of each written item before that write. */
export function checkRevert(observed: Observed, choice: Choice, hasExpired: (item?: Item) => boolean) {
  const { before, after, operation, skipped } = observed
  const isCancelled = operation.BulkOperationStatus === 'CANCELLED'
  const byKey = Map.groupBy(observed.records, ({ dynamodb }) => dynamodb.Keys.p.S as string)
  const events: Record<string, number> = { INSERT: 0, MODIFY: 0, REMOVE: 0 }
  const counts = Object.fromEntries(COUNTS.map(name => [name, 0]))
  const written = new Map<string, (Item | undefined)[]>()
  for (const key of new Set([...before.keys(), ...after.keys(), ...byKey.keys()])) {
    const change: Change = { before: before.get(key), after: after.get(key) }
    const states = [change.after, ...(byKey.get(key) ?? []).map(({ dynamodb }) => dynamodb.NewImage)]
    const fail = (what: string) =>
      new Error(`the revert ${what}: ${key} was ${JSON.stringify([change.before, ...states])}`)
    const own = ownWrites(key, states)
    const isListed = skipped.includes(key)
    if (own.length > 1) throw fail('has written an item twice')
    if (!isSelected(change, choice)) {
      if (own.length > 0 || isListed) throw fail('has touched an item that it did not select')
      continue
    }
    events[eventOf(change)]! += 1
    const fits = ({ count }: Verdict) => isListed === (count === 'Skipped')
    const [at] = own
    const verdicts = (at === undefined ? states : [states[at - 1]]).map(state =>
      verdictOf(change, state, choice, hasExpired),
    )
    const verdict = verdicts.find(each => fits(each) && each.writes === (at !== undefined))
    if (at !== undefined && !(verdict && isDeepStrictEqual(verdict.item, states[at])))
      throw fail('has written a wrong item')
    if (!verdict && (isListed || !isCancelled))
      throw fail(isListed ? 'has skipped an item without cause' : 'has missed an item')
    if (verdict) counts[verdict.count]! += 1
    // An item that a client has deleted again may have no change in the period of the undo.
    const hasReturned = states.slice(at).some(state => !state) && states.slice(0, at).some(state => !state)
    if (at !== undefined && !hasReturned) written.set(key, states.slice(0, at))
  }
  checkCounts(observed, events, counts)
  return written
}

/** Every write of a client brings a new value, or deletes one of certain items. Returns the positions of the other states. */
function ownWrites(key: string, states: (Item | undefined)[]): number[] {
  const valuesOf = (item: Item | undefined) => Object.values(item ?? {}).map(({ S }) => S ?? '')
  return [...states.keys()].filter(at => {
    if (at === 0) return false
    if (!states[at]) return !DELETED_LATER.includes(key)
    return !valuesOf(states[at]).some(value => value.startsWith('later') && !valuesOf(states[at - 1]).includes(value))
  })
}

function checkCounts({ operation, skipped }: Observed, events: object, counts: Record<string, number>): void {
  const { Revert, BulkOperationStatus: status, ProcessedItemCount } = operation
  const reported = Object.fromEntries(COUNTS.map(name => [name, Revert[`${name}ItemCount`]]))
  const expected = { ...counts }
  // An item can be deleted again, and so be as the period left it, after the revert has decided to overwrite it.
  if (Revert.OnConflict === 'OVERWRITE' && reported.Overwritten > counts.Overwritten!) {
    expected.Reverted! -= reported.Overwritten - counts.Overwritten!
    expected.Overwritten = reported.Overwritten
  }
  // A cancelled revert has not looked at all the items that it would leave alone.
  if (status === 'CANCELLED') expected.Unchanged = Math.min(counts.Unchanged!, reported.Unchanged)
  if (status === 'CANCELLED' && !Revert.ChangedItemCounts) expected.Expired = 0
  const isRight =
    isDeepStrictEqual(reported, expected) &&
    isDeepStrictEqual(Revert.ChangedItemCounts ?? events, events) &&
    skipped.length === counts.Skipped &&
    ProcessedItemCount === Object.values(expected).reduce((sum, count) => sum + count) &&
    ['CANCELLED', skipped.length > 0 ? 'COMPLETED_WITH_ERRORS' : 'COMPLETED'].includes(status)
  if (!isRight) throw new Error(`the revert has miscounted: ${JSON.stringify({ events, counts, skipped, operation })}`)
}
