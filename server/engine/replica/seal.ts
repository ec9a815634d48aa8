/**
 * Seals a partition for a split or merge: new changes are refused, prepared transactions finish, and a schema entry
 * ends all service (INV-G1, INV-G2). The successors start when they have received all rows.
 */
import type { Position } from '../../ports/log/log.ts'
import type { PartitionSchema } from '../partition/schema.ts'
import type { StoreReader } from '../store/reader.ts'
import type { Applier } from './applier.ts'
import type { Batches } from './batches.ts'
import { NotLeading } from './errors.ts'
import type { IndexSenders } from './indexes/senders.ts'
import type { Locks } from './transactions/locks.ts'

export type SealDeps = {
  reader: StoreReader
  applier: Applier
  batches: Batches
  locks: Locks
  senders: IndexSenders
}

/** The time for which sealing, and thus every write, waits for prepared transactions. */
const WAIT_MS = 1000

/** Resolves when the sealing schema is applied. Errors: NotLeading; if locks were the cause, service resumes. */
export async function seal(schema: PartitionSchema, { batches, locks }: SealDeps): Promise<void> {
  batches.suspend()
  if (!(await locks.settled(WAIT_MS))) {
    batches.resume()
    throw new NotLeading('a transaction holds items, and its outcome is not known: the partition is not sealed yet')
  }
  await batches.adopt(schema)
}

/** The successors need the final position and, for an index partition, the received position of each source. */
export type HandedOver = { position: Position; consumed?: Record<string, Position> }

/** Resolves when the rows of all entries are delivered. */
export async function handedOver({ reader, applier, senders }: SealDeps): Promise<HandedOver> {
  const { position } = applier.state
  await senders.reachedAll(position)
  return applier.schema?.index ? { position, consumed: reader.allConsumed() } : { position }
}
