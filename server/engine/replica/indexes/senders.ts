/** Manages a leader's index senders, one for each partition of each global index. */
import { sleep } from '../../../base/clock.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { PartitionSlice } from '../../../data/model/table.ts'
import { overloaded } from '../../../data/model/throttling.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { EntryBody } from '../../partition/entry.ts'
import type { PartitionSchema } from '../../partition/schema.ts'
import { rowsOfEntry } from './rows.ts'
import { IndexSender, type IndexSenderDeps, type Past } from './sender.ts'

/** Writes wait while more than this is queued for one index partition. */
const MAX_QUEUED_BYTES = 32 * 1024 * 1024
/** Writes wait for less than the RPC deadline, or an abandoned write could overwrite newer ones. */
const WAIT_MS = 5000
const ROOM_CHECK_MS = 5

export class IndexSenders {
  readonly #deps: IndexSenderDeps
  readonly #source: string
  /** The senders by index ID. */
  readonly #senders = new Map<string, IndexSender[]>()
  #handing: string | undefined
  /** This is set while writes are waiting. */
  #opening: Promise<void> | undefined

  constructor(deps: IndexSenderDeps, source: string) {
    this.#deps = deps
    this.#source = source
  }

  /**
   * Starts and stops senders to match the schema. `position` is the last applied entry, and `isNew` says whether that
   * entry brought the schema.
   */
  follow(schema: PartitionSchema, position: Position, isNew: boolean): void {
    this.#handing = schema.handing
    for (const [index, slices] of Object.entries(schema.routes)) {
      const known = this.#senders.get(index) ?? []
      // The children of a fork know the entry at which they were cloned.
      const isFork = index === schema.fork?.id
      const since = (slice: PartitionSlice) => (isNew && !isFork ? sinceOf(slice, known, position) : 0)
      const begin = (slice: PartitionSlice) =>
        this.#sender(index, slice, { since: since(slice), start: position, isHeld: isFork && isNew })
      const senders = slices.map(slice => known.find(sender => sender.partition === slice.id) ?? begin(slice))
      // These partitions were replaced by a split or merge.
      for (const sender of known) if (!senders.includes(sender)) sender.stop()
      this.#senders.set(index, senders)
    }
    for (const [index, senders] of this.#senders) {
      if (Object.hasOwn(schema.routes, index)) continue
      for (const sender of senders) sender.stop()
      this.#senders.delete(index)
    }
  }

  /** Call this for every applied entry, in order. */
  push(position: Position, entry: EntryBody): void {
    if (this.#senders.size === 0) return
    const rows = rowsOfEntry(entry, this.#handing)
    for (const [index, senders] of this.#senders) {
      for (const sender of senders) sender.push(position, rows.get(index) ?? [])
    }
  }

  /** Whether a write may proceed without overtaking waiting ones. */
  hasRoom(): boolean {
    return !this.#opening && this.#isOpen()
  }

  /**
   * Resolves, in call order, when writes may proceed. Returns undefined if they may now. Errors: ThrottlingException.
   */
  room(): Promise<void> | undefined {
    if (this.hasRoom()) return undefined
    this.#opening ??= this.#untilOpen()
    return withTimeout(this.#deps.clock, WAIT_MS, this.#opening).catch(() => {
      throw overloaded('index-backlog', this.#fullIndex())
    })
  }

  /** Returns the position up to which all rows are durable in their index partitions (INV-R6). */
  acknowledged(index?: string): Position {
    const senders = index === undefined ? this.#all() : (this.#senders.get(index) ?? [])
    return Math.min(Number.MAX_SAFE_INTEGER, ...senders.map(sender => sender.acknowledged))
  }

  /** Whether any receiver lacks entries. */
  get lags(): boolean {
    return this.#all().some(sender => sender.lag > 0)
  }

  /** Returns the number of entries by which the index's slowest partition lags. */
  lag(index: string): number {
    return Math.max(0, ...(this.#senders.get(index) ?? []).map(sender => sender.lag))
  }

  /** Resolves when the index has received all entries up to `position`. Returns undefined if it already has. */
  reached(index: string, position: Position): Promise<unknown> | undefined {
    const waits = (this.#senders.get(index) ?? []).flatMap(sender => sender.reached(position) ?? [])
    return waits.length > 0 ? Promise.all(waits) : undefined
  }

  /** Resolves when all receivers have the entries up to `position`, or the senders stop. */
  async reachedAll(position: Position): Promise<void> {
    await Promise.all([...this.#senders.keys()].map(index => this.reached(index, position)))
  }

  stop(): void {
    for (const sender of this.#all()) sender.stop()
    this.#senders.clear()
  }

  #isOpen(): boolean {
    return this.#senders.size === 0 || this.#fullIndex() === undefined
  }

  #fullIndex(): string | undefined {
    for (const [index, senders] of this.#senders)
      for (const sender of senders) if (sender.queued >= MAX_QUEUED_BYTES) return index
    return undefined
  }

  async #untilOpen(): Promise<void> {
    while (!this.#isOpen()) await sleep(this.#deps.clock, ROOM_CHECK_MS)
    this.#opening = undefined
  }

  #sender(index: string, slice: PartitionSlice, past: Past): IndexSender {
    const rowsOf = (entry: EntryBody) => rowsOfEntry(entry, this.#handing).get(index) ?? []
    return new IndexSender(this.#deps, this.#source, slice, rowsOf, past)
  }

  #all(): IndexSender[] {
    return [...this.#senders.values()].flat()
  }
}

/**
 * A new sender starts where the senders it replaces had got to, or at the current entry for a new index. Reading the
 * whole log for each sender would be slow.
 */
function sinceOf(slice: PartitionSlice, known: IndexSender[], position: Position): Position {
  const before = known.filter(sender => sender.overlaps(slice))
  return Math.min(position, ...before.map(({ acknowledged }) => acknowledged))
}
