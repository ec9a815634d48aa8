/** Manages a leader's index senders, one for each partition of each global index. */

import pLimit from 'p-limit'
import { withTimeout } from '../../../base/async/timeout.ts'
import { sleep } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import { SHORTEST_CALL_MS } from '../../../base/network/network-timeouts.ts'
import { hashOfRow } from '../../../data/codec/key.ts'
import { placeOfHash, slicesBetween } from '../../../data/model/slices.ts'
import type { PartitionSlice } from '../../../data/model/table.ts'
import { overloaded } from '../../../data/model/throttling.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { EntryBody } from '../../partition/entry.ts'
import type { PartitionSchema } from '../../partition/schema.ts'
import { LOAD_TIMEOUT_MS } from '../../store/keyspace/loader.ts'
import { isInSlice, rowsOfEntry } from './rows.ts'
import { IndexSender, type IndexSenderDeps, type Past, type RowsOf } from './sender.ts'

/** Writes wait while more than this is queued for one index partition. */
const MAX_QUEUED_BYTES = 32 * 1024 * 1024
/** Writes wait for less than the RPC deadline, or an abandoned write could overwrite newer ones. */
const WAIT_MS = 5000
invariant(LOAD_TIMEOUT_MS + WAIT_MS < SHORTEST_CALL_MS, 'a write must begin before its caller gives up')
/** A call can have 36 MB, which its receiver copies several times. */
const LARGE_AT_ONCE = 2
const ROOM_CHECK_MS = 5

/** The partitions of an index in the order of their hashes, and the sender of each at the same place. */
type Route = { slices: PartitionSlice[]; senders: IndexSender[] }

type PageEntry = Extract<EntryBody, { kind: 'backfill' }>

export class IndexSenders {
  readonly #deps: IndexSenderDeps
  readonly #source: string
  /** The routes by index ID. */
  readonly #routes = new Map<string, Route>()
  /**
   * The indexes whose routes are derived. Each promise resolves when a new leader has received the index's routes, or
   * no longer needs them.
   */
  readonly #derived = new Map<string, PromiseWithResolvers<void>>()
  /**
   * The entries with unlogged rows, by position. They are kept here because a sender that replaces another cannot read
   * those rows from the log.
   */
  readonly #pages = new Map<Position, PageEntry>()
  /**
   * The routes whose backfill has further pages. Their receivers are not read yet, so the rows of writes wait for a page
   * instead of costing a log entry each.
   */
  readonly #filling = new Set<string>()
  #derivedRoutes: PartitionSchema['routes'] = {}
  #pushed: Position = 0
  #handing: string | undefined
  /** A write looks at all queues only after one has reached its limit. */
  #mayBeFull = false
  /** This is set while writes are waiting. */
  #opening: Promise<void> | undefined

  constructor(deps: Omit<IndexSenderDeps, 'pushed'>, source: string) {
    this.#deps = { ...deps, pushed: () => this.#pushed, inTurn: pLimit(LARGE_AT_ONCE) }
    this.#source = source
  }

  /**
   * Starts and stops senders to match the schema. `position` is the last applied entry, and `isNew` says whether that
   * entry brought the schema.
   */
  follow(schema: PartitionSchema, position: Position, isNew: boolean): void {
    this.#handing = schema.handing
    this.#pushed = position
    for (const [index, logged] of Object.entries(schema.routes)) {
      const isUnrouted = this.#isUnrouted(index)
      if (logged.length === 0 && !this.#derived.has(index)) this.#derived.set(index, Promise.withResolvers())
      const slices = logged.length > 0 ? logged : this.#derivedRoutes[index]
      if (!slices || isUnrouted) continue
      // The children of a fork know the entry at which they were cloned.
      const isFork = index === schema.fork?.id
      this.#route(index, slices, { since: isNew && !isFork ? position : 0, start: position, isHeld: isFork && isNew })
    }
    for (const index of this.#indexes()) if (!Object.hasOwn(schema.routes, index)) this.#remove(index)
  }

  /**
   * Takes the routes that the log does not have. Outdated ones only delay rows, because a replaced partition refuses
   * them. Until an index has a route, none of its entries counts as delivered, so the log keeps them (INV-R6).
   */
  reroute(routes: PartitionSchema['routes']): void {
    this.#derivedRoutes = routes
    for (const index of this.#derived.keys())
      if (routes[index]) this.#route(index, routes[index], { since: 0, start: this.#pushed })
  }

  #isUnrouted(index: string): boolean {
    return this.#derived.has(index) && !this.#routes.has(index)
  }

  #indexes(): string[] {
    return [...new Set([...this.#routes.keys(), ...this.#derived.keys()])]
  }

  /** Keeps the senders of the partitions that stay. `past` is for those that replace no other. */
  #route(index: string, slices: PartitionSlice[], past: Past): void {
    const before = this.#routes.get(index)
    if (before?.slices === slices) return
    const known = new Map(before?.senders.map(sender => [sender.partition, sender]))
    const begin = (slice: PartitionSlice) => {
      // A sender starts where those that it replaces had got to. Reading the whole log for each would be slow.
      const replaced = slicesBetween(before?.slices ?? [], slice.from, slice.to - 1)
      const since = Math.min(...replaced.map(({ id }) => known.get(id)!.acknowledged))
      return this.#sender(index, slice, replaced.length > 0 ? { ...past, since } : past)
    }
    const senders = slices.map(slice => known.get(slice.id) ?? begin(slice))
    this.#routes.set(index, { slices, senders })
    this.#derived.get(index)?.resolve()
    for (const { id } of slices) known.delete(id)
    // These partitions were replaced by a split or merge.
    for (const sender of known.values()) sender.stop()
  }

  #remove(index: string): void {
    for (const sender of this.#sendersOf(index)) sender.stop()
    this.#routes.delete(index)
    this.#derived.get(index)?.resolve()
    this.#derived.delete(index)
    this.#filling.delete(index)
    this.releasePages(index, this.#pushed)
  }

  /** Call this for every applied entry, in order. */
  push(position: Position, entry: EntryBody): void {
    this.#pushed = position
    if (entry.kind === 'backfill' && this.#indexes().includes(entry.index)) this.#notePage(position, entry)
    if (this.#routes.size === 0) return
    for (const [index, rows] of rowsOfEntry(entry, this.#handing)) {
      const route = this.#routes.get(index)
      if (!route) continue
      const places = Map.groupBy(rows, ({ key }) => placeOfHash(route.slices, hashOfRow(key)))
      for (const place of isForAll(entry, index) ? route.senders.keys() : places.keys()) {
        const sender = route.senders[place]
        sender?.push(position, places.get(place) ?? [], this.#filling.has(index))
        if (sender && sender.queued >= MAX_QUEUED_BYTES) this.#mayBeFull = true
      }
    }
  }

  #notePage(position: Position, page: PageEntry): void {
    if (page.unlogged) this.#pages.set(position, page)
    if (page.cursor) this.#filling.add(page.index)
    else this.#filling.delete(page.index)
  }

  /** Forgets the pages of an index up to a position, which all its partitions must have received. */
  releasePages(index: string, upTo: Position): void {
    for (const [position, page] of this.#pages)
      if (page.index === index && position <= upTo) this.#pages.delete(position)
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
    if ((index === undefined ? this.#indexes() : [index]).some(each => this.#isUnrouted(each))) return 0
    const senders = index === undefined ? this.#all() : this.#sendersOf(index)
    return Math.min(Number.MAX_SAFE_INTEGER, ...senders.map(sender => sender.acknowledged))
  }

  /** Whether any receiver lacks entries. */
  get lags(): boolean {
    return this.#indexes().some(index => this.#isUnrouted(index)) || this.#all().some(sender => sender.lag > 0)
  }

  /** Returns the number of entries by which the index's slowest partition lags. */
  lag(index: string): number {
    return Math.max(0, ...this.#sendersOf(index).map(sender => sender.lag))
  }

  /** Resolves when the index has received all entries up to `position`. Returns undefined if it already has. */
  reached(index: string, position: Position): Promise<unknown> | undefined {
    if (this.#isUnrouted(index)) return this.#derived.get(index)!.promise.then(() => this.reached(index, position))
    const waits = this.#sendersOf(index).flatMap(sender => sender.reached(position) ?? [])
    return waits.length > 0 ? Promise.all(waits) : undefined
  }

  /** Resolves when all receivers have the entries up to `position`, or the senders stop. */
  async reachedAll(position: Position): Promise<void> {
    // New routes replace senders, which ends a wait early.
    for (const index of this.#indexes()) while (this.acknowledged(index) < position) await this.reached(index, position)
  }

  stop(): void {
    for (const index of this.#indexes()) this.#remove(index)
  }

  #isOpen(): boolean {
    this.#mayBeFull &&= this.#fullIndex() !== undefined
    return !this.#mayBeFull
  }

  #fullIndex(): string | undefined {
    for (const [index, { senders }] of this.#routes)
      for (const sender of senders) if (sender.queued >= MAX_QUEUED_BYTES) return index
    return undefined
  }

  async #untilOpen(): Promise<void> {
    while (!this.#isOpen()) await sleep(this.#deps.clock, ROOM_CHECK_MS)
    this.#opening = undefined
  }

  #sender(index: string, slice: PartitionSlice, past: Past): IndexSender {
    const rowsOf: RowsOf = (logged, position) => {
      const entry = this.#pages.get(position) ?? logged
      const rows = (rowsOfEntry(entry, this.#handing).get(index) ?? []).filter(row => isInSlice(row, slice))
      return rows.length > 0 || isForAll(entry, index) ? rows : undefined
    }
    return new IndexSender(this.#deps, this.#source, slice, rowsOf, past)
  }

  #all(): IndexSender[] {
    return [...this.#routes.values()].flatMap(({ senders }) => senders)
  }

  #sendersOf(index: string): IndexSender[] {
    return this.#routes.get(index)?.senders ?? []
  }
}

function isForAll(entry: EntryBody, index: string): boolean {
  return entry.kind === 'backfill' && entry.index === index && entry.unlogged?.isForAll === true
}
