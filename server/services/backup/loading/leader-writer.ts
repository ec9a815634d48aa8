/** Writes the rows of a restore or import through the normal write path, and reads them back. */

import type { Signal } from '../../../base/async/signal.ts'
import { isTransient, retryTransient } from '../../../cluster/jobs/transient.ts'
import type { RangePage } from '../../../cluster/state/database.ts'
import { unlockedSchemaOf } from '../../../cluster/state/tables/table-encryption.ts'
import { rowKey } from '../../../data/codec/key.ts'
import { hashRange } from '../../../data/codec/range.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { isRestoring, type TableRecord } from '../../../data/model/table.ts'
import { itemDigest, rowsIn } from '../../../engine/detached/row-batch.ts'
import type { WriteCommand } from '../../../engine/partition/command.ts'
import type { BackupDeps, DepsWith } from '../deps.ts'
import type { OnRefusal, RowSink } from './plan.ts'

type WriterDeps = Pick<BackupDeps, 'items' | 'clock'>

const WRITES_AT_ONCE = 256
/** Pages are small, because requests wait while one is read and hashed. */
const PAGE = { limit: 500, maxBytes: 256 * 1024 }

export class LeaderWriter implements RowSink {
  readonly #deps: WriterDeps
  readonly #table: TableRecord
  readonly #signal: Signal
  #inFlight = 0
  #failure: unknown
  /** Called when a write has ended. */
  #wake = () => {}

  /** Writing ends once `signal` is aborted, because another controller may have finished and users may be writing. */
  constructor(deps: WriterDeps, table: TableRecord, signal: Signal) {
    this.#deps = deps
    this.#table = table
    this.#signal = signal
  }

  /** Starts the writes, and waits while too many are in flight. It throws the error of an earlier write. */
  async add(batch: Uint8Array, onRefusal?: OnRefusal): Promise<void> {
    const { clock, items } = this.#deps
    const restored = isRestoring(this.#table.filling)
    for (const [row, { key, json, size }] of [...rowsIn(batch)].entries()) {
      const item = parseJson<Item>(json.toString())
      const command: WriteCommand = { kind: 'put', key: Buffer.from(key), item, size, restored }
      this.#inFlight += 1
      void retryTransient(clock, this.#signal, () => items.write(this.#table, command))
        .catch(error => {
          if (onRefusal && error instanceof DynamoError && !isTransient(error)) onRefusal(row, error)
          else this.#failure ??= error
        })
        .finally(() => {
          this.#inFlight -= 1
          this.#wake()
        })
      await this.#untilBelow(WRITES_AT_ONCE)
    }
  }

  /** The checkpoints of inline parts are not stored, so they need not wait for the writes. */
  async sync(): Promise<void> {}

  /** Resolves when all rows are written. */
  done(): Promise<void> {
    return this.#untilBelow(1)
  }

  async #untilBelow(count: number): Promise<void> {
    while (this.#inFlight >= count) await new Promise<void>(resolve => (this.#wake = resolve))
    if (this.#failure) throw this.#failure
  }
}

/** Reads all items from the leaders of a table that nobody writes to. Errors: Aborted, NotLeading. */
export async function tableDigest(
  deps: DepsWith<'items' | 'encryption'>,
  table: TableRecord,
  signal: Signal,
): Promise<bigint> {
  const { items, clock, encryption } = deps
  const { key } = await unlockedSchemaOf(table, encryption)
  const request: RangePage = { ...hashRange(0, 2 ** 32), ...PAGE }
  let digest = 0n
  while (true) {
    const { rows, cut } = await retryTransient(clock, signal, () => items.range(table, undefined, request, true))
    for (const { json } of rows) digest += itemDigest(json)
    if (!cut) return digest
    request.after = rowKey(key, parseJson<Item>(rows.at(-1)!.json))
    await new Promise<void>(resolve => clock.soon(resolve))
  }
}
