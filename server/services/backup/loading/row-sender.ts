/** Sends rows to the nodes that build their stores, with bounded memory. */
import { forEachAtOnce } from '../../../base/async/concurrency.ts'
import type { Part } from '../../../cluster/jobs/parallel/records.ts'
import type { Detached, DetachedStores, InSession } from '../../../cluster/state/detached-stores.ts'
import type { PartitionSlice } from '../../../data/model/table.ts'
import { divide } from '../../../engine/detached/row-batch.ts'
import { Interrupted } from '../../../engine/replica/errors.ts'
import type { DepsWith } from '../deps.ts'
import { whileUnreachable } from '../parallel/parallelism.ts'
import type { LoadPlan, RowSink } from './plan.ts'

type Waiting = { parts: Uint8Array[]; bytes: number }
export type Caller = Pick<Part<LoadPlan, unknown>, 'attempt' | 'plan' | 'signal'>

/** All waiting rows are sent when one partition has this much, or all of them together. */
const CALL_BYTES = 1024 * 1024
const WAITING_BYTES = 16 * 1024 * 1024
/** The memory of a waiting range of rows, besides its bytes. */
const PART_BYTES = 100
const CALLS_AT_ONCE = 8

/** Each call must be awaited before the next one. Errors: WorkLost; Interrupted; Aborted; those of a node's disk. */
export class RowSender implements RowSink {
  readonly #caller: Caller
  readonly #deps: DepsWith<'leaders'>
  readonly #mayRepeat: boolean
  #waiting = new Map<string, Waiting>()
  #waitingBytes = 0
  /** The rows of one partition arrive in order, because only one round of calls runs at a time. */
  #sending: Promise<void> = Promise.resolve()
  /** The sessions of the stores that were written since the last `sync`. */
  readonly #sessions = new Map<string, string>()

  /** See `LoadRequest` for `mayRepeat`. */
  constructor(caller: Caller, deps: DepsWith<'leaders'>, mayRepeat = false) {
    this.#caller = caller
    this.#deps = deps
    this.#mayRepeat = mayRepeat
  }

  add(batch: Uint8Array): Promise<void> {
    return this.addTo(this.#caller.plan.table.partitions, batch)
  }

  /** `slices` are the partitions of the rows' table or index. */
  async addTo(slices: PartitionSlice[], batch: Uint8Array): Promise<void> {
    this.#caller.signal.throwIfAborted()
    let isDue = false
    for (const [partition, rows] of divide(batch, hash => ownerOf(slices, hash))) {
      const waiting = this.#waiting.get(partition) ?? { parts: [], bytes: 0 }
      this.#waiting.set(partition, waiting)
      waiting.parts.push(rows)
      waiting.bytes += rows.length
      this.#waitingBytes += rows.length + PART_BYTES
      isDue ||= waiting.bytes >= CALL_BYTES
    }
    if (isDue || this.#waitingBytes >= WAITING_BYTES) await this.#send()
  }

  /** Resolves when all rows so far are durable. It throws Interrupted if a node may have lost some of them. */
  async sync(): Promise<void> {
    await this.#send()
    await this.#sending
    await forEachAtOnce([...this.#sessions.keys()], CALLS_AT_ONCE, partition =>
      this.write(partition, (stores, store) => stores.sync(store)),
    )
    this.#sessions.clear()
  }

  /** Makes a call whose effects the next `sync` must cover. */
  async write<T extends InSession>(partition: string, call: BuilderCall<T>): Promise<T> {
    const answer = await callBuilder(this.#caller, this.#deps, partition, call)
    if ((this.#sessions.get(partition) ?? answer.session) !== answer.session)
      throw new Interrupted('a storage node has restarted, so the rows since the last checkpoint are sent again')
    this.#sessions.set(partition, answer.session)
    return answer
  }

  async #send(): Promise<void> {
    await this.#sending
    const [waiting, mayRepeat] = [this.#waiting, this.#mayRepeat]
    this.#waiting = new Map()
    this.#waitingBytes = 0
    this.#sending = forEachAtOnce(waiting, CALLS_AT_ONCE, ([partition, { parts }]) => {
      const bytes = parts.length === 1 ? parts[0]! : Buffer.concat(parts)
      return this.write(partition, (stores, store) => stores.load({ ...store, bytes, mayRepeat }))
    })
    // The error is thrown by the next call.
    this.#sending.catch(() => {})
  }
}

type BuilderCall<T> = (stores: DetachedStores, store: Detached) => Promise<T>

/** Calls the node that builds a partition's store. Errors: those of `whileUnreachable`. */
export function callBuilder<T>(
  { attempt, plan, signal }: Caller,
  { leaders, clock }: DepsWith<'leaders'>,
  partition: string,
  call: BuilderCall<T>,
): Promise<T> {
  const stores = leaders.detachedOn!(plan.replicas[partition]![0]!)
  return whileUnreachable(clock, signal, () => call(stores, { attempt, partition, tableId: plan.table.id }))
}

/** The slices are in the order of their hashes, and cover all of them. */
export function ownerOf(slices: PartitionSlice[], hash: number): string {
  let [low, high] = [0, slices.length - 1]
  while (low < high) {
    const middle = (low + high) >> 1
    if (hash < slices[middle]!.to) high = middle
    else low = middle + 1
  }
  return slices[low]!.id
}
