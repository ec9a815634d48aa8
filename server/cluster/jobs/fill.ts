/** Writes restored or imported items concurrently through the normal write path. */

import { retry } from '../../base/async/retry.ts'
import type { Signal } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import { rowKey } from '../../data/codec/key.ts'
import { DynamoError } from '../../data/model/errors.ts'
import type { Item } from '../../data/model/item.ts'
import type { KeySchema } from '../../data/model/schema.ts'
import { itemSize } from '../../data/model/size.ts'
import { schemaOf, type TableRecord } from '../../data/model/table.ts'
import type { WriteCommand } from '../../engine/partition/command.ts'
import { LeaderError } from '../../engine/replica/errors.ts'
import { LogUnavailable } from '../../ports/log/log.ts'
import type { Items } from '../state/database.ts'

export type FillDeps = { items: Items; clock: Clock }

const PARALLEL = 256
/** Calls are retried while a partition has no leader or is throttling. */
const ATTEMPTS = 20
const RETRY_MS = 250

export class Fill {
  readonly #deps: FillDeps
  readonly #table: TableRecord
  readonly #key: KeySchema
  readonly #signal: Signal
  #inFlight = 0
  #failure: unknown
  /** Called when a write has ended. */
  #wake = () => {}

  /** Writing ends once `signal` is aborted, because another controller may have finished and users may be writing. */
  constructor(deps: FillDeps, table: TableRecord, signal: Signal) {
    this.#deps = deps
    this.#table = table
    this.#key = schemaOf(table).key
    this.#signal = signal
  }

  /**
   * Starts a write, and waits if too many are in flight. It throws an earlier write's error unless `refused` took it.
   */
  async put(item: Item, restored: boolean, refused?: (error: DynamoError) => void): Promise<void> {
    const command: WriteCommand = { kind: 'put', key: rowKey(this.#key, item), item, size: itemSize(item), restored }
    this.#inFlight += 1
    void retryTransient(this.#deps.clock, this.#signal, () => this.#deps.items.write(this.#table, command))
      .catch(error => {
        if (refused && error instanceof DynamoError && !isTransient(error)) refused(error)
        else this.#failure ??= error
      })
      .finally(() => {
        this.#inFlight -= 1
        this.#wake()
      })
    await this.#untilBelow(PARALLEL)
  }

  /** Resolves when all items are written. */
  async done(): Promise<void> {
    await this.#untilBelow(1)
  }

  async #untilBelow(count: number): Promise<void> {
    while (this.#inFlight >= count) await new Promise<void>(resolve => (this.#wake = resolve))
    if (this.#failure) throw this.#failure
  }
}

/** Repeats a call to a partition after transient errors. Errors: Aborted, and those of `call`. */
export function retryTransient<T>(clock: Clock, signal: Signal, call: () => Promise<T>): Promise<T> {
  return retry(clock, { pauseMs: RETRY_MS, attempts: ATTEMPTS, signal, retryIf: isTransient }, call)
}

/** Writing an item twice is harmless, so writes with an unknown outcome are retried too. */
export function isTransient(error: unknown): boolean {
  if (error instanceof LeaderError || error instanceof LogUnavailable) return true
  return error instanceof DynamoError && (error.status >= 500 || error.code === 'ThrottlingException')
}
