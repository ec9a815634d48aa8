/** Knows which tables clients are using in this process. API servers learn from it whether a busy table has neighbours. */
import type { Clock } from '../../base/clock.ts'
import { RecentKeys } from '../../base/recent-keys.ts'
import type { HostedPartition } from './hosted-partition.ts'

type Find = (partition: string) => Pick<HostedPartition, 'tableId'> | undefined

export class ServedTables {
  readonly #clock: Clock
  readonly #find: Find
  readonly #tables = new RecentKeys()

  constructor(clock: Clock, find: Find) {
    this.#clock = clock
    this.#find = find
  }

  note(partition: string): void {
    const hosted = this.#find(partition)
    if (hosted) this.#tables.add(hosted.tableId, this.#clock.monotonic())
  }

  next(): string | undefined {
    return this.#tables.next(this.#clock.monotonic())
  }
}
