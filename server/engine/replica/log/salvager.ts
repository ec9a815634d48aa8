/** What `tavola recover` does with the store of a replica whose log is lost. It supplies the start of a new log. */

import type { Clock } from '../../../base/clock.ts'
import { chainHash } from '../../../ports/log/chain.ts'
import type { PartitionLog, Position } from '../../../ports/log/log.ts'
import { encodeEntry } from '../../partition/entry.ts'
import type { Store } from '../../store/store.ts'
import { type RecentWrites, type Repair, recentWrites, repairEntries } from '../transactions/recent-writes.ts'
import type { Applier } from './applier.ts'
import { checkLogMatches } from './log-recovery.ts'

/** What a replica's store can contribute to a new log. */
export type Salvage = {
  position: Position
  /** The hash and the leader's epoch at that position. */
  chain: string
  epoch: number
  /** The store keeps the entries after this position. */
  keptAfter: Position
  /** The size of the tail has forced out entries that an index may still need. */
  isTailFull: boolean
  /** The last position received from each source, in a partition of an index or in the child of a split. */
  consumed: Record<string, Position>
  isSealed: boolean
}

const STEP_BYTES = 256 * 1024
/** A call to `refill` ends well within the time limit of an RPC. */
const REFILL_MS = 3000

export class Salvager {
  readonly #partition: string
  readonly #store: Store
  readonly #applier: Applier
  readonly #clock: Clock

  constructor(partition: string, store: Store, applier: Applier, clock: Clock) {
    this.#partition = partition
    this.#store = store
    this.#applier = applier
    this.#clock = clock
  }

  get facts(): Salvage {
    const { tail, reader } = this.#store
    const { state, schema } = this.#applier
    const { position, chain, epoch } = state
    const keptAfter = tail?.first === undefined ? position : tail.first - 1
    const isTailFull = tail?.isFull ?? true
    return {
      position,
      chain,
      epoch,
      keptAfter,
      isTailFull,
      consumed: reader.allConsumed(),
      isSealed: schema?.sealed === true,
    }
  }

  recentWrites(): Promise<RecentWrites> {
    return recentWrites(this.#partition, this.#store, this.#applier, this.#clock)
  }

  /** Returns those of the transactions whose commit this partition has decided and still remembers. */
  async committed(transactions: string[]): Promise<string[]> {
    const { items, transactions: rows } = this.#store
    const found: string[] = []
    for (const transaction of transactions) {
      const decision = await items.with([], () => rows.decision(transaction), { transaction })
      if (decision?.outcome === 'committed') found.push(transaction)
    }
    return found
  }

  /**
   * Appends the store's recent entries to a new log, at their own positions (INV-R8), and then those of the repair.
   * Returns false if more are left. Errors: FatalError if the log has other entries; those of the log.
   */
  async refill(log: PartitionLog, repair?: Repair): Promise<boolean> {
    const store = this.#store
    const { position: end } = this.#applier.state
    const deadline = this.#clock.monotonic() + REFILL_MS
    await checkLogMatches(store, log, this.#applier)
    await store.tail?.load(log.end(), end)
    while (log.end() < end) {
      const entries = store.tail?.read(log.end(), STEP_BYTES) ?? []
      if (entries[0]?.position !== log.end() + 1) throw new Error(`${store.path} no longer has entry ${log.end() + 1}`)
      for (const { position, bytes } of entries) {
        await log.append(bytes, position - 1)
        if (this.#clock.monotonic() > deadline) return false
      }
    }
    if (repair) await this.#repair(log, repair)
    return true
  }

  /** An interrupted call may have appended the first entries. */
  async #repair(log: PartitionLog, repair: Repair): Promise<void> {
    const bodies = await repairEntries(this.#partition, this.#store, this.#applier, this.#clock, repair)
    const { state, cipher } = this.#applier
    const [last] = log.end() > state.position ? await log.read(log.end() - 1, 1) : []
    let position = last ? last.position : state.position
    let previous = last ? chainHash(last.bytes) : state.chain
    for (const body of bodies.slice(position - state.position)) {
      const bytes = encodeEntry({ ...body, epoch: state.epoch, previous }, cipher)
      await log.append(bytes, position++)
      previous = chainHash(bytes)
    }
  }
}
