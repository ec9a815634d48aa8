/** Opens a node's replica from its own store, from the log, from its parent's clone, from a built store, or from a copy of another replica's store. */

import { FatalError } from '../../../base/fatal-error.ts'
import type { Distance } from '../../../base/network/network-timeouts.ts'
import type { ReplicaDeps } from '../../../engine/replica/deps.ts'
import { Behind } from '../../../engine/replica/log/log-recovery.ts'
import { type NodeClient, noOtherNodes } from '../../../engine/replica/node-client.ts'
import { Replica } from '../../../engine/replica/replica.ts'
import type { Store } from '../../../engine/store/store.ts'
import type { WrappedKeys } from '../../../ports/encryption/records.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import { LogLost } from '../../../ports/log/log.ts'
import { holdersOf, logOf, type PartitionRecord } from '../../state/records.ts'
import { SMALL_LAG } from '../../state/reports/replica-reports.ts'
import type { CopyQueue } from '../copies/copy-queue.ts'
import { receiveCopy } from '../copies/copy-transfer.ts'
import type { FollowerProgress } from '../peers/follower-progress.ts'
import { standingsOf } from '../peers/furthest-replica.ts'
import { AwaitsClone, type Forks } from '../stores/forks.ts'
import type { PartitionStores } from '../stores/partition-stores.ts'

export type OpenReplicaDeps = ReplicaDeps &
  Distance & {
    nodeClient: NodeClient
    stores: PartitionStores
    followers: FollowerProgress
    copies: CopyQueue
    forks: Forks
    encryption?: TableKeys
    /** Runs the migrations of a store that is being opened, wherever it has come from. */
    migrateStore?(store: Store, signal: AbortSignal): Promise<void>
    /** Whether the partition has a known leader. */
    isLed(partition: string): boolean
  }

/** In a cluster every replica keeps this much of its recent entries, even a sole one, to repair the log with. */
const TAIL_BYTES = 64 * 1024 * 1024

const NO_SOURCE =
  'this replica needs a newer store, and no other replica can be reached to copy its store; start the other storage ' +
  'nodes on their current volumes'

/**
 * Opens a replica. A new partition starts empty; an existing one must survive in its store, its log or another replica.
 * Errors: AwaitsClone; FatalError if it is lost or damaged; others if the log or the other replicas are unreachable.
 */
export async function openReplica(
  record: PartitionRecord,
  deps: OpenReplicaDeps,
  signal: AbortSignal,
): Promise<Replica> {
  try {
    return await opened(record, deps, signal)
  } finally {
    deps.copies.end(record.id)
  }
}

async function opened(record: PartitionRecord, deps: OpenReplicaDeps, signal: AbortSignal): Promise<Replica> {
  const { id, replicas } = record
  const { node, stores, logs, followers, encryption, migrateStore } = deps
  const path = stores.path(id)
  const isAlone = holdersOf(record).length === 1
  // Without the key, no store is created, copied or opened (INV-E4).
  const keyring = encryption && (await encryption.keyring(record.tableId))
  // Recovery removes the mark of a store that the new log may not continue.
  if (record.log && (await stores.isForgotten(id))) {
    const path = await stores.setAside(id, deps.clock.now())
    deps.logger.warn({ partition: id, path }, 'a store from before a recovery is replaced, and kept under this name')
  }
  if (record.halted && (await stores.isAbsent(id))) throw new LogLost(record.halted)
  if (record.isFork && (await stores.isAbsent(id))) await inherit(record, deps, signal)
  if (record.builtBy && (await stores.isAbsent(id))) await takeBuilt(record, record.builtBy, deps, signal)
  await stores.begin(id)
  if (!replicas.includes(node)) await join(record, deps, signal)
  else if ((await stores.isMissing(id)) && (await logs.open(logOf(record), 0)).end() === 0) {
    if (isAlone) throw missing(path)
    await copy(record, deps, signal)
  }
  const hasLocalLog = !logs.isRemote && isAlone && path !== ':memory:'
  const options = {
    log: record.log,
    halted: record.halted,
    savedPosition: hasLocalLog ? await stores.savedPosition(id) : 0,
    savePosition: hasLocalLog ? (position: number) => stores.savePosition(id, position) : undefined,
    tailBytes: deps.nodeClient === noOtherNodes ? 0 : TAIL_BYTES,
    followers: () => followers.durable(id),
    isLed: () => deps.isLed(id),
    clones: path === ':memory:' ? undefined : deps.forks.clonesOf(id),
    migrate: migrateStore && ((store: Store) => migrateStore(store, signal)),
    keyring:
      keyring && (async (ofStore?: WrappedKeys) => (ofStore ? encryption!.keyring(record.tableId, ofStore) : keyring)),
  }
  const open = () => Replica.open(id, path, deps, options)
  const replica = await open().catch(async error => {
    if (!(error instanceof Behind) || isAlone) throw error
    await copy(record, deps, signal)
    return open()
  })
  const settle = async () => {
    await stores.deletePartial(id)
    await stores.mark(id, replica.space.bytes)
  }
  await settle().catch(async error => {
    // The retry opens the store again and would find it in use.
    await replica.close('its store could not be marked as made')
    throw error
  })
  return replica
}

/** INV-G4: the log of a split's child lacks the inherited rows, so its store is never created empty. */
async function inherit(record: PartitionRecord, deps: OpenReplicaDeps, signal: AbortSignal): Promise<void> {
  const { id, schema } = record
  const { stores, forks, logs } = deps
  if (!(await forks.inherit(record, signal))) {
    const isAlone = holdersOf(record).length === 1
    // The controller gives up a split whose children get no store.
    if (schema?.filling && (isAlone || !(await sourceOf(record, deps)))) throw new AwaitsClone()
    await stores.begin(id)
    // This reports a lost log, which a recovery must know of.
    await logs.open(logOf(record), 0)
    if (isAlone) throw missing(stores.path(id))
    await copy(record, deps, signal)
  }
  forks.forget(id)
}

/** INV-G4 holds for a restored or imported partition too. A node that has neither built nor copied its store copies a replica. */
async function takeBuilt(
  record: PartitionRecord,
  attempt: string,
  deps: OpenReplicaDeps,
  signal: AbortSignal,
): Promise<void> {
  const { id } = record
  const { stores, logs } = deps
  const built = stores.detached(id, attempt, 'built')
  await stores.begin(id)
  if (await stores.fileSystem.exists(built)) return stores.install(built, stores.path(id))
  // This also reports a lost log, which a recovery must know of.
  const isNew = (await logs.open(logOf(record), 0)).end() === 0 && !(await stores.isMissing(id))
  if (isNew && !(await sourceOf(record, deps))) throw new AwaitsClone()
  if (holdersOf(record).length === 1) throw missing(stores.path(id))
  await copy(record, deps, signal, (await stores.isMissing(id)) ? 'repair' : 'first-store')
}

function missing(path: string): FatalError {
  return new FatalError(`The store ${path} is missing. Restore the data folder from a backup.`)
}

/**
 * Chooses the replica to copy: the one that has sent a part already, the one that the move names, or the furthest. A
 * replica that is a little behind is as good as the furthest, because the log has the rest.
 */
async function sourceOf({ id, replicas, move }: PartitionRecord, deps: OpenReplicaDeps): Promise<string | undefined> {
  const running = (await standingsOf(id, replicas, deps)).filter(({ isStopped }) => !isStopped)
  const near = running.filter(({ applied, lacksLog }) => !lacksLog && running[0]!.applied - applied <= SMALL_LAG)
  const wished = [deps.stores.partials.get(id)?.source, move?.joining === deps.node ? move.source : undefined]
  return wished.find(name => near.some(({ node }) => node === name)) ?? running[0]?.node
}

/** A joining replica copies a store, which is less work than replaying the whole log. */
async function join(record: PartitionRecord, deps: OpenReplicaDeps, signal: AbortSignal): Promise<void> {
  const { stores, logs } = deps
  if ((await stores.isAbsent(record.id)) && (await logs.open(logOf(record), 0)).end() > 0)
    await copy(record, deps, signal)
}

/**
 * A `repair` replaces a store that is lost or too far behind. A `first-store` belongs to a partition that a job has
 * built.
 */
type CopyReason = 'repair' | 'first-store'

/** Copies the store of another replica. The copy is urgent if the partition has lost a replica or lacks one. */
async function copy(
  record: PartitionRecord,
  deps: OpenReplicaDeps,
  signal: AbortSignal,
  reason: CopyReason = 'repair',
): Promise<void> {
  const { stores, copies, logger } = deps
  const { id: partition, move } = record
  const isUrgent = move?.joining === deps.node ? ['repair', 'replicas'].includes(move.why) : reason === 'repair'
  const level = reason === 'repair' ? 'warn' : 'info'
  await copies.turn(signal, async () => {
    const node = await sourceOf(record, deps)
    if (!node) throw new Error(NO_SOURCE)
    logger[level]({ partition, node }, 'this replica copies the store of another one')
    await receiveCopy(partition, copies.from(node, partition, signal, isUrgent), stores)
  })
}

/** Returns the error to print when a partition prevents the node from starting. */
export function failureOf(partition: string, failure: Error): FatalError {
  if (failure instanceof FatalError) return failure
  return new FatalError(`Partition ${partition} cannot be opened: ${failure.message}.`)
}
