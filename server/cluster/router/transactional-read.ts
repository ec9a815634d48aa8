/** TransactGetItems reads several items at one point in time. See engine/replica/transactions/read-validation.ts. */

import { doubling, Retries } from '../../base/async/retry.ts'
import type { Clock } from '../../base/clock.ts'
import { canceledFor } from '../../data/model/cancellation.ts'
import { refusals } from '../../data/model/error-texts.ts'
import type { TableRecord } from '../../data/model/table.ts'
import { MAX_BYTES } from '../../engine/partition/transaction.ts'
import { LeaderError } from '../../engine/replica/errors.ts'
import type { Image } from '../../engine/store/rows.ts'
import type { TransactionLeader } from '../state/leaders.ts'
import { type LeaderClient, Moved } from './leader-client.ts'
import { inOrder, type Part, partsOf } from './transaction-parts.ts'

/** A read that conflicts with a write is tried this many times. */
const ATTEMPTS = 5
/** The delay before the second attempt. It doubles with each further attempt. */
const BACKOFF_MS = 2

const CONFLICT = { Code: 'TransactionConflict', Message: 'Transaction is ongoing for the item' }

type Get = { table: TableRecord; key: Buffer }

/** An attempt returns the items, or the positions of those that were locked or changed. */
type Attempt = { images: (Image | undefined)[] } | { conflicts: number[] }

/** One leader's response in the first phase. */
type Reading = { leader: TransactionLeader; images: (Image | undefined)[]; watch: string | undefined; held: number[] }

/** Reads the items. Errors: TransactionCanceledException if every attempt meets a conflict; ValidationException. */
export async function transactionalRead(
  routes: LeaderClient,
  clock: Clock,
  gets: Get[],
): Promise<(Image | undefined)[]> {
  try {
    return await readParts(routes, clock, gets)
  } catch (error) {
    if (!(error instanceof Moved)) throw error
    return transactionalRead(
      routes,
      clock,
      gets.map(get => ({ ...get, table: routes.latest(get.table) })),
    )
  }
}

async function readParts(routes: LeaderClient, clock: Clock, gets: Get[]): Promise<(Image | undefined)[]> {
  const parts = partsOf(gets, ({ key }) => key)
  let retries: Retries | undefined
  while (true) {
    const result = await readOnce(routes, parts)
    if ('images' in result) return result.images
    retries ??= new Retries(clock, { pauseMs: doubling(BACKOFF_MS), attempts: ATTEMPTS })
    if (!retries.allowAnother())
      throw canceledFor(gets.length, new Map(result.conflicts.map(place => [place, CONFLICT])))
    await retries.pause()
  }
}

async function readOnce(routes: LeaderClient, parts: Part<Get>[]): Promise<Attempt> {
  let bytes = 0
  // Each answer is counted on arrival, so that the items beyond the limit do not pile up.
  const limited = (reading: Reading): Reading => {
    for (const image of reading.images) bytes += image?.size ?? 0
    if (bytes > MAX_BYTES) throw refusals.responseTooLarge()
    return reading
  }
  const readings = await Promise.all(parts.map(part => readPart(routes, part, parts.length > 1).then(limited)))
  const held = readings.flatMap((reading, i) => reading.held.map(place => parts[i]!.places[place]!))
  if (held.length > 0) return { conflicts: held }
  const images = inOrder(
    parts,
    readings.map(reading => reading.images),
  )
  if (parts.length === 1) return { images }
  const changed = await Promise.all(parts.map((part, i) => changesOf(part, readings[i]!)))
  const conflicts = changed.flat()
  return conflicts.length > 0 ? { conflicts } : { images }
}

function readPart(routes: LeaderClient, part: Part<Get>, watch: boolean): Promise<Reading> {
  return routes.call(part.partition, part.table, async ({ transactions: leader }) => {
    const answer = await leader.read(keysOf(part), watch)
    if ('held' in answer) return { leader, images: [], watch: undefined, held: answer.held }
    return { leader, ...answer, held: [] }
  })
}

/** Returns the positions of the items that changed since they were read, or all positions after a leader change. */
async function changesOf(part: Part<Get>, { leader, watch }: Reading): Promise<number[]> {
  try {
    const changed = await leader.changed(watch!, keysOf(part))
    return changed.map(i => part.places[i]!)
  } catch (error) {
    if (error instanceof LeaderError) return part.places
    throw error
  }
}

function keysOf({ elements }: Part<Get>): Buffer[] {
  return elements.map(({ key }) => key)
}
