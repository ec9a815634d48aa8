/**
 * Seals a partition for a split or merge: no new locks are taken, prepared transactions finish, and a schema entry
 * ends all service (INV-G1, INV-G2). The successors start when they have received all rows. If a merge is given up
 * instead, a later schema entry reopens the partition (INV-G5).
 */
import { invariant } from '../../base/invariant.ts'
import type { Position } from '../../ports/log/log.ts'
import type { PartitionSchema } from '../partition/schema.ts'
import type { StoreReader } from '../store/reader.ts'
import { NotLeading } from './errors.ts'
import { builtBelowOf } from './indexes/backfill-cursor.ts'
import type { IndexSenders } from './indexes/senders.ts'
import type { Applier } from './log/applier.ts'
import type { Locks } from './transactions/locks.ts'
import type { Batches } from './writes/batches.ts'

export type SealDeps = {
  reader: StoreReader
  applier: Applier
  batches: Batches
  locks: Locks
  senders: IndexSenders
}

/** One attempt to seal waits this long for prepared transactions. The partition has other work between attempts. */
const WAIT_MS = 1000

/**
 * Resolves when the sealing schema is applied. The locks stay closed after a failed attempt, so their number only falls.
 * All other requests are served until the seal, including the commits for which other parents' locks wait.
 * Errors: NotLeading.
 */
export async function seal(schema: PartitionSchema, { batches, locks }: SealDeps): Promise<void> {
  locks.close()
  if (!(await locks.settled(WAIT_MS)))
    throw new NotLeading('a transaction holds items, and its outcome is not known: the partition is not sealed yet')
  invariant(locks.size === 0, 'INV-G1: a partition is sealed while a transaction holds its items')
  await batches.adopt(schema)
}

/**
 * Resolves when the transactions that hold a parent's items now have ended. A seal stops all service, so sealing
 * must not begin while a transaction waits for a partition that is down.
 */
export async function untilSealable({ applier, locks }: SealDeps): Promise<void> {
  const held = locks.all()
  for (let isFree = false; !isFree && applier.schema?.handing !== undefined; )
    isFree = await locks.settled(WAIT_MS, held)
}

/**
 * The successors need the final position, the time of the last write and, for an index partition, the received position
 * of each source. `handing` is the ID of the split or merge. `builtBelow` says how far the backfills have got.
 */
export type HandedOver = {
  position: Position
  time?: number
  consumed?: Record<string, Position>
  handing?: string
  builtBelow?: Record<string, number>
}

/** Resolves when the rows of all entries are delivered, or with undefined if the partition has been reopened. */
export async function handedOver({ reader, applier, senders }: SealDeps): Promise<HandedOver | undefined> {
  const { position, time } = applier.state
  const { sealed, handing, index } = applier.schema ?? {}
  if (!sealed) return undefined
  await senders.reachedAll(position)
  // Reopening stops the senders, which also ends the wait.
  if (applier.schema!.handing !== handing) return undefined
  if (index) return { position, handing, consumed: reader.allConsumed() }
  const builtBelow = builtBelowOf(reader, applier.schema!)
  return { position, handing, ...(time && { time }), ...(builtBelow && { builtBelow }) }
}
