/** Opens a replica's log. If that is lost, the replica keeps serving its store. */

import { type LoggedEntry, LogLost, type PartitionLog, type Position } from '../../../ports/log/log.ts'
import { Waiters } from '../../../ports/log/waiters.ts'
import type { ReplicaDeps, ReplicaOptions } from '../deps.ts'
import type { AppliedEnd } from './replica-progress.ts'

/** Stands in for the log of a store that was opened without one. It never grows, and lets nothing be trimmed. */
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

  /** Resolves if the real log is back. The store must then be opened again. */
  async refresh(): Promise<void> {
    await this.#find()
    this.isMissing = false
  }
}

/** Returns a stand-in if the log is lost and the store has entries to serve. Errors: LogLost; LogUnavailable. */
export async function openLog(
  partition: string,
  { position: applied, chain }: AppliedEnd,
  { logs }: ReplicaDeps,
  options: ReplicaOptions,
): Promise<PartitionLog> {
  const open = async () => {
    if (options.halted) throw new LogLost(options.halted)
    return logs.open(options.log ?? partition, Math.max(applied, options.savedPosition ?? 0))
  }
  try {
    return await open()
  } catch (error) {
    // The child of a split has a hash, and rows, before its first entry.
    if (!(error instanceof LogLost) || chain === '') throw error
    return new MissingLog(applied, open)
  }
}
