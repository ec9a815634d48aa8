/** What a replica does when its log is lost: it keeps serving its file, and supplies the start of a new log. */

import type { Clock } from '../../base/clock.ts'
import { type LoggedEntry, LogLost, type PartitionLog, type Position } from '../../ports/log/log.ts'
import { Waiters } from '../../ports/log/waiters.ts'
import { decodeEntry } from '../partition/entry.ts'
import type { Store } from '../store/store.ts'
import type { Applier } from './applier.ts'
import { checkLogMatches } from './log-recovery.ts'

/** Stands in for the log of a file that was opened without one. It never grows, and lets nothing be trimmed. */
export class MissingLog implements PartitionLog {
  readonly depth = 1
  readonly isSilent = true
  isMissing = true
  readonly #end: Position
  readonly #find: () => Promise<unknown>
  readonly #waiters = new Waiters()

  /** `find` opens the real log. */
  constructor(end: Position, find: () => Promise<unknown>) {
    this.#end = end
    this.#find = find
  }

  start = () => 1
  end = () => this.#end
  trim = () => {}
  resume = () => false
  append = () => Promise.reject(new LogLost('the log is gone'))
  read = async (): Promise<LoggedEntry[]> => []
  wait = (after: Position, signal?: AbortSignal) => this.#waiters.wait(after, 0, signal)

  /** Resolves if the real log is back. The file must then be opened again. */
  async refresh(): Promise<void> {
    await this.#find()
    this.isMissing = false
  }
}

/** What a replica's file can contribute to a new log. */
export type Salvage = {
  position: Position
  /** The file keeps the entries after this position. */
  keptAfter: Position
  /** The size of the tail has forced out entries that an index may still need. */
  isTailFull: boolean
  /** The last position received from each source, in a partition of an index or in the child of a split. */
  consumed: Record<string, Position>
  isSealed: boolean
}

export function salvageOf({ tail, reader }: Store, { state: { position }, schema }: Applier): Salvage {
  const keptAfter = tail?.first === undefined ? position : tail.first - 1
  const isTailFull = tail?.isFull ?? true
  return { position, keptAfter, isTailFull, consumed: reader.allConsumed(), isSealed: schema?.sealed === true }
}

const STEP_BYTES = 256 * 1024
/** A call to `refill` ends well within the time limit of an RPC. */
const REFILL_MS = 3000

/**
 * Appends the file's recent entries to a new log, at their own positions (INV-R8). Returns false if more are left.
 * Errors: FatalError if the log has other entries; those of the log.
 */
export async function refill(store: Store, log: PartitionLog, applier: Applier, clock: Clock): Promise<boolean> {
  const { position: end } = applier.state
  const deadline = clock.monotonic() + REFILL_MS
  await checkLogMatches(store, log, applier)
  await store.tail?.load(log.end(), end)
  while (log.end() < end) {
    const entries = store.tail?.read(log.end(), STEP_BYTES) ?? []
    if (entries[0]?.position !== log.end() + 1) throw new Error(`${store.path} no longer has entry ${log.end() + 1}`)
    for (const { position, bytes } of entries) {
      await log.append(bytes, position - 1)
      if (clock.monotonic() > deadline) return position === end
    }
  }
  return true
}

/** A replica's view of the latest transactions that span partitions. Times are epoch milliseconds. */
export type RecentTransactions = {
  /** The time of the oldest write that was examined. */
  since: number
  /** The transactions that were prepared, decided or resolved here. */
  known: string[]
  /** Those that took effect here, with the partitions that must know them too. */
  committed: { transaction: string; time: number; others: string[] }[]
}

const RECENT_ENTRIES = 2000

export async function recentTransactions(store: Store, { state, cipher }: Applier): Promise<RecentTransactions> {
  const after = state.position - RECENT_ENTRIES
  await store.tail?.load(after, state.position)
  const known = new Set(store.transactions.prepared().map(({ transaction }) => transaction))
  const deciders = new Map<string, string>()
  const committed: RecentTransactions['committed'] = []
  let since: number | undefined
  for (const { bytes } of store.tail?.read(after, Number.POSITIVE_INFINITY) ?? []) {
    const entry = decodeEntry(bytes, store.maxFormat, cipher)
    if (entry.kind !== 'write') continue
    since ??= entry.time
    for (const step of entry.steps ?? []) {
      if (step.kind === 'token' || step.kind === 'forget') continue
      const { transaction } = step
      known.add(transaction)
      if (step.kind === 'prepare') deciders.set(transaction, step.home)
      else if (step.kind === 'decide' && step.outcome === 'committed')
        committed.push({ transaction, time: step.time, others: step.participants.map(({ partition }) => partition) })
      else if (step.kind === 'resolve' && step.committed !== undefined && deciders.has(transaction))
        committed.push({ transaction, time: step.committed, others: [deciders.get(transaction)!] })
    }
  }
  return { since: since ?? 0, known: [...known], committed }
}
