/**
 * Tracks which tables clients are using in this process, and queues their calls fairly (call-queue.ts). API servers
 * learn from it whether a busy table shares this process with other tables.
 */
import type { Clock } from '../../../base/clock.ts'
import { RecentKeys } from '../../../base/collections/recent-keys.ts'
import { accountOf } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { HostedPartition } from '../hosting/hosted-partition.ts'
import { CallQueue } from './call-queue.ts'

type Find = (partition: string) => Pick<HostedPartition, 'tableId'> | undefined

const LIST_MS = 1000

export class ServedTables {
  /** The catalog gives the account of each table. A table that is missing from it counts as an account of its own. */
  catalog: { records(): Pick<TableRecord, 'id' | 'name' | 'account'>[] } | undefined
  readonly #clock: Clock
  readonly #find: Find
  readonly #tables = new RecentKeys()
  readonly #queue: CallQueue
  #accounts = new Map<string, string>()
  #listedAt = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, find: Find) {
    this.#clock = clock
    this.#find = find
    this.#queue = new CallQueue(clock, table => this.#accountOf(table))
  }

  note(partition: string): void {
    const hosted = this.#find(partition)
    if (hosted) this.#tables.add(hosted.tableId, this.#clock.monotonic())
  }

  inTurn(partition: string, start: () => void): void {
    const hosted = this.#find(partition)
    if (hosted) this.#queue.add(hosted.tableId, start)
    else start()
  }

  next(): string | undefined {
    return this.#tables.next(this.#clock.monotonic())
  }

  #accountOf(table: string): string {
    if (!this.#accounts.has(table) && this.#clock.monotonic() - this.#listedAt > LIST_MS) {
      this.#accounts = new Map(this.catalog?.records().map(record => [record.id, accountOf(record)]))
      this.#listedAt = this.#clock.monotonic()
    }
    return this.#accounts.get(table) ?? table
  }
}
