/** Calls partition leaders, and retries when leadership moves or a partition is split or merged. */

import { poll, Retries } from '../../base/async/retry.ts'
import type { Clock } from '../../base/clock.ts'
import { networkTimeouts } from '../../base/network/network-timeouts.ts'
import { hashOfRow } from '../../data/codec/key.ts'
import { qualifiedName } from '../../data/model/account.ts'
import { internalServerError, resourceNotFound, validation } from '../../data/model/errors.ts'
import { placeOfHash } from '../../data/model/slices.ts'
import type { GlobalIndexRecord, PartitionSlice, TableRecord } from '../../data/model/table.ts'
import { Interrupted, NotLeading } from '../../engine/replica/errors.ts'
import type { RangeTarget, Tables } from '../state/database.ts'
import type { Leaders, PartitionLeader } from '../state/leaders.ts'
import { isSealing } from '../state/tables/table-partitions.ts'

/** By default, a request waits this long for a partition that has no leader. */
const LEADER_WAIT_MS = networkTimeouts({}).leaderWaitMs
const LEADER_CHECK_MS = 20

export const NO_LEADER = 'A partition has no leader. Its storage nodes may be starting or down; retry the request.'
const NOT_REPLACED = 'A partition is being split or merged; retry the request.'

/** The partition was replaced by a split or merge. The call had no effect. */
export class Moved extends Error {
  constructor(partition: string) {
    super(`other partitions have taken over from ${partition}`)
  }
}

export class LeaderClient {
  readonly #tables: Pick<Tables, 'find'>
  readonly #leaders: Leaders
  readonly #clock: Clock

  /** `tables` finds tables by their qualified names. */
  constructor(tables: Pick<Tables, 'find'>, leaders: Leaders, clock: Clock) {
    this.#tables = tables
    this.#leaders = leaders
    this.#clock = clock
  }

  find(partition: string): PartitionLeader | undefined {
    return this.#leaders.find(partition)
  }

  /** Waits for a partition's leader. Errors: Moved, InternalServerError, or the error of `gone`. */
  leader(partition: string, table: TableRecord, target?: RangeTarget): Promise<PartitionLeader> {
    return waitForLeader(this.#leaders, this.#clock, partition, this.#loss(partition, table, target))
  }

  /** Calls a partition's leader like `callLeader`. Errors: also Moved, or the error of `gone`. */
  call<T>(
    partition: string,
    table: TableRecord,
    call: (leader: PartitionLeader) => T | Promise<T>,
    target?: RangeTarget,
  ): Promise<T> {
    return callLeader(this.#leaders, this.#clock, partition, call, this.#loss(partition, table, target))
  }

  /** Calls the leader of the partition that holds the key, following splits and merges. */
  callOwnerOf<T>(key: Buffer, table: TableRecord, call: (leader: PartitionLeader) => T | Promise<T>): Promise<T> {
    return this.retryAfterSplit(table, ({ partitions }) => this.call(sliceOf(partitions, key).id, table, call))
  }

  /**
   * Runs `call`, and runs it again with the latest table record whenever it throws Moved. Whatever it does before it
   * throws must be safe to repeat.
   */
  retryAfterSplit<T>(table: TableRecord, call: (table: TableRecord) => Promise<T>): Promise<T> {
    return call(table).catch(error => {
      if (error instanceof Moved) return this.retryAfterSplit(this.latest(table), call)
      throw error
    })
  }

  /** Returns the newest cached record of the same table. */
  latest(table: TableRecord): TableRecord {
    const current = this.#tables.find(qualifiedName(table))
    return current?.id === table.id ? current : table
  }

  #loss(partition: string, table: TableRecord, target?: RangeTarget): Loss {
    return {
      gone: () => this.gone(table, target),
      moved: () => this.moved(partition, table, target),
      outlivesTable: table.group !== undefined,
    }
  }

  /** Returns an error if the partition was replaced by a split or merge. */
  moved(partition: string, table: TableRecord, target?: RangeTarget): Moved | undefined {
    const current = this.latest(table)
    const index = target && 'globalIndex' in target ? target.globalIndex.id : undefined
    const { partitions } = index === undefined ? current : (indexOf(current, index) ?? { partitions: [] })
    return partitions.some(({ id }) => id === partition) ? undefined : new Moved(partition)
  }

  isSealing(partition: string, table: TableRecord): boolean {
    return isSealing(this.latest(table), partition)
  }

  /** Waits until a sealing partition is replaced or reopened. Errors: InternalServerError, or the error of `gone`. */
  async untilReplaced(partition: string, table: TableRecord): Promise<void> {
    const schedule = { pauseMs: LEADER_CHECK_MS, limitMs: this.#leaders.waitMs ?? LEADER_WAIT_MS }
    const outcome = await poll(this.#clock, schedule, () => this.gone(table) ?? !this.isSealing(partition, table))
    if (outcome !== true) throw outcome || internalServerError(NOT_REPLACED)
  }

  /** Returns DynamoDB's error if the table or index was deleted during the request. */
  gone(table: TableRecord, target?: RangeTarget): Error | undefined {
    const current = this.#tables.find(qualifiedName(table))
    if (current?.id !== table.id || current.status === 'DELETING') return resourceNotFound()
    if (!target || !('globalIndex' in target)) return undefined
    const { id, name } = target.globalIndex
    const isThere = current.globalIndexes.some(index => index.id === id && index.status !== 'DELETING')
    return isThere ? undefined : validation(`The table does not have the specified index: ${name}`)
  }
}

/** Checks whether a partition will never have a leader again, because it was deleted or replaced. */
type Loss = {
  gone(): Error | undefined
  moved(): Error | undefined
  /** An interrupted write to a global table may survive in other regions, so it must not be reported as refused. */
  outlivesTable?: boolean
}

const NO_LOSS: Loss = { gone: () => undefined, moved: () => undefined }

/**
 * Calls the partition's leader. NotLeading means that nothing was done, so the call is retried for up to
 * `leaders.waitMs`. Interrupted is never retried. Errors: those of the leader and of `loss`, InternalServerError.
 */
export async function callLeader<T>(
  leaders: Leaders,
  clock: Clock,
  partition: string,
  call: (leader: PartitionLeader) => T | Promise<T>,
  loss: Loss = NO_LOSS,
): Promise<T> {
  let retries: Retries | undefined
  let redirect: string | undefined
  while (true) {
    const leader = leaders.find(partition) ?? (await waitForLeader(leaders, clock, partition, loss))
    try {
      const answer = call(leader)
      // Not awaiting a synchronous result saves a microtask.
      return answer instanceof Promise ? await answer : answer
    } catch (error) {
      if (!(error instanceof NotLeading))
        throw (error instanceof Interrupted && !loss.outlivesTable && loss.gone()) || error
      retries ??= new Retries(clock, { pauseMs: LEADER_CHECK_MS, limitMs: leaders.waitMs ?? LEADER_WAIT_MS })
      const lost = loss.gone() ?? loss.moved()
      if (lost || !retries.allowAnother()) throw lost ?? error
      leaders.hint?.(partition, error.leader)
      // A new redirect is followed immediately.
      if (error.leader === undefined || error.leader === redirect) await retries.pause()
      redirect = error.leader
    }
  }
}

async function waitForLeader(leaders: Leaders, clock: Clock, partition: string, loss: Loss): Promise<PartitionLeader> {
  let retries: Retries | undefined
  while (true) {
    const leader = leaders.find(partition)
    if (leader) return leader
    const attempts = Math.ceil((leaders.waitMs ?? LEADER_WAIT_MS) / LEADER_CHECK_MS) + 1
    retries ??= new Retries(clock, { pauseMs: LEADER_CHECK_MS, attempts })
    const lost = loss.gone() ?? loss.moved()
    if (lost || !retries.allowAnother()) throw lost ?? internalServerError(NO_LEADER)
    await retries.pause()
  }
}

/** Returns the partition that holds the key. */
export function sliceOf(slices: PartitionSlice[], key: Buffer): PartitionSlice {
  if (slices.length === 1) return slices[0]!
  return slices[placeOfHash(slices, hashOfRow(key))]!
}

/** Finds a global index by its ID. */
export function indexOf({ globalIndexes }: TableRecord, id: string): GlobalIndexRecord | undefined {
  return globalIndexes.find(index => index.id === id)
}
