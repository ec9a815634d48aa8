/**
 * Checks that a log is the one a replica has applied, replays it, and repairs it if it has lost entries.
 *
 * INV-R5  A log that ends before, or differs from, the applied entries is never followed.
 * INV-R8  A log is repaired only if it is a prefix of the applied entries, and only by restoring those entries at their
 * own positions. Any other mismatch is reported and left unchanged.
 */

import { FatalError } from '../../../base/fatal-error.ts'
import { InvariantViolation } from '../../../base/invariant.ts'
import { chainHash } from '../../../ports/log/chain.ts'
import { LogDiverged, type LoggedEntry, LogLost, type PartitionLog, type Position } from '../../../ports/log/log.ts'
import { decodeEntry, entryKeyId } from '../../partition/entry.ts'
import type { Store } from '../../store/store.ts'
import { type Applier, BrokenChain, type WaitOptions } from './applier.ts'
import type { AppliedEnd, TransferredEntry, TransferState } from './replica-progress.ts'

const REPLAY_BYTES = 4 * 1024 * 1024

/** The log no longer has this replica's next entry, so the replica needs a copy of another one's store. */
export class Behind extends FatalError {}

/** Call this after opening or refreshing the log. A cluster's log may be shorter. Errors: Behind; LogDiverged. */
export async function checkLogMatches(store: Store, log: PartitionLog, { state }: Applier): Promise<void> {
  checkStart(store, log.start(), state.position)
  if (log.end() < state.position) {
    if (store.tail) return checkBeginning(store, log)
    throw disagreement(store, `the store has applied entry ${state.position}, the log ends at ${log.end()}`)
  }
  const last = await entryAt(log, state.position)
  if (last && chainHash(last.bytes) !== state.chain)
    throw disagreement(store, `entry ${state.position} is not the one that was applied`)
}

/** Errors: Behind. */
export function checkStart({ path, tail }: Store, start: Position, applied: Position): void {
  if (start <= applied + 1) return
  const what = `the store has applied entry ${applied}, the log begins at ${start}`
  // In a cluster, this is the ordinary state of a replica that was away for long.
  if (tail) throw new Behind(`The store ${path} must be replaced with a newer one: ${what}.`)
  throw new Behind(
    `The store ${path} and its log disagree: ${what}. The store is outdated and lacks acknowledged writes. ` +
      'To continue, put the current store back, or restore the whole data folder from one backup; nothing was changed.',
  )
}

/** Checks that a shortened log is a prefix of the applied entries, as far as the store can still tell. */
async function checkBeginning(store: Store, log: PartitionLog): Promise<void> {
  const end = log.end()
  const last = await entryAt(log, end)
  const own = last && keptHash(end, store)
  if (last && own && chainHash(last.bytes) !== own)
    throw disagreement(store, `the log ends at ${end}, and that entry is not the one that was applied`)
}

/** Whether the log tail reaches back to the log's end. */
export function isRestorable({ tail }: Store, log: PartitionLog): boolean {
  return tail?.first !== undefined && tail.first <= log.end() + 1
}

/**
 * Restores applied entries that the log has lost, before this replica leads, and returns their number. `approve` rejects
 * if that could hide a loss. Errors: LogLost if the log tail lacks one; those of `approve` and of the log.
 */
export async function repairLog(
  store: Store,
  log: PartitionLog,
  { state }: Applier,
  approve?: () => Promise<void>,
): Promise<number> {
  const lost = state.position - log.end()
  if (lost <= 0) return 0
  const tooOld = () => new LogLost(`the log has lost entry ${log.end() + 1}, and the store does not keep it any more`)
  const { tail, encryption } = store
  if (!tail || !isRestorable(store, log)) throw tooOld()
  await approve?.()
  await tail.load(log.end(), state.position)
  while (log.end() < state.position) {
    const entries = tail.read(log.end(), REPLAY_BYTES)
    if (entries[0]?.position !== log.end() + 1) throw tooOld()
    // INV-E7: an entry returns as it was written, so the log may have to be trimmed again before encryption is done.
    if (encryption.state)
      store.writer.transaction(() => {
        for (const { position, bytes } of entries) encryption.noteEntry(position, entryKeyId(bytes))
      })
    let previous = keptHash(log.end(), store)
    for (const { position, bytes } of entries) {
      await log.append(bytes, position - 1, previous)
      previous = chainHash(bytes)
    }
  }
  return lost
}

/** Applies the log to its end. Errors: Behind; FatalError if the log is damaged; those of the log and the disk. */
export async function replay(store: Store, log: PartitionLog, applier: Applier, options?: WaitOptions): Promise<void> {
  try {
    while (applier.state.position < log.end()) {
      const { position } = applier.state
      const entries = await log.read(position, REPLAY_BYTES)
      checkStart(store, entries[0]?.position ?? log.start(), position)
      await applier.replayNext(entries, options)
    }
  } catch (error) {
    if (!(error instanceof InvariantViolation)) throw error
    const message = `The log of the store ${store.path} is damaged: ${error.message}.`
    throw error instanceof BrokenChain ? new LogDiverged(message) : new FatalError(message)
  }
}

/** Replays a log that ends at another replica's position, and returns whether the hashes match. Errors: as `replay`. */
export async function replaysTo(
  { position, chain }: AppliedEnd,
  store: Store,
  log: PartitionLog,
  applier: Applier,
): Promise<boolean> {
  if (log.end() !== position || applier.state.position > position || log.start() > applier.state.position + 1)
    return false
  await replay(store, log, applier)
  return applier.state.chain === chain
}

/** A leadership transfer carries at most this many recent entries and bytes. */
const TRANSFER_ENTRIES = 8
const TRANSFER_BYTES = 1024 * 1024

/** Returns the state and the recent entries that a former leader sends to its successor. */
export function transferEntriesOf(
  { tail, isSuspended }: Store,
  { state }: Applier,
): Pick<TransferState, 'applied' | 'entries'> {
  const { position, chain } = state
  // The other replicas have had time to apply the entries of an idle partition.
  const last = tail && !isSuspended ? tail.read(position - TRANSFER_ENTRIES, TRANSFER_BYTES) : []
  const bytes = last.reduce((sum, entry) => sum + entry.bytes.length, 0)
  // The successor reads larger entries from the log.
  const transferred = bytes > TRANSFER_BYTES ? [] : last
  const entries = transferred.map(({ position, bytes }) => ({ position, bytes: Buffer.from(bytes).toString('base64') }))
  return { applied: { position, chain }, entries }
}

/**
 * Applies the entries of a leadership transfer and resumes the log after them. Returns false if they do not suffice, so
 * that the log must be read. Errors: those of the disk.
 */
export function applyTransfer(
  { position, chain }: AppliedEnd,
  transferred: TransferredEntry[],
  log: PartitionLog,
  applier: Applier,
): boolean {
  const lacking = transferred.filter(entry => entry.position > applier.state.position)
  const logged = lacking.map(({ position, bytes }) => ({ position, bytes: Buffer.from(bytes, 'base64') }))
  try {
    if (logged.length > 0 && !applier.tryReplay(logged)) return false
  } catch (error) {
    if (error instanceof InvariantViolation) return false
    throw error
  }
  const { state } = applier
  return state.position === position && state.chain === chain && log.resume(position)
}

/** Returns the hash of an applied entry, or undefined if it is no longer known. */
export function hashAt(position: Position, store: Store, { state }: Applier): string | undefined {
  if (position >= state.position) return position === state.position ? state.chain : undefined
  return keptHash(position, store)
}

function keptHash(position: Position, { tail, encryption }: Store): string | undefined {
  const [entry] = tail?.read(position - 1, 1) ?? []
  if (entry?.position === position) return chainHash(entry.bytes)
  // The following entry names the hash too.
  return entry?.position === position + 1 ? decodeEntry(entry.bytes, encryption.cipher).previous : undefined
}

/** Returns undefined if the entry is trimmed or does not exist. */
async function entryAt(log: PartitionLog, position: Position): Promise<LoggedEntry | undefined> {
  const [entry] = position >= log.start() && position <= log.end() ? await log.read(position - 1, 1) : []
  // The leader may have trimmed the entry since the last refresh.
  return entry?.position === position ? entry : undefined
}

function disagreement({ path, tail }: Store, what: string): LogDiverged {
  const remedy = tail ? 'Nothing was changed' : 'Restore the data folder from a backup; nothing was changed'
  return new LogDiverged(`The store ${path} and its log disagree: ${what}. ${remedy}.`)
}
