/** Receives one peer's writes: it pulls each of the peer's partitions, and compares the ranges that pulls cannot cover. */
import { sleep } from '../../../base/clock.ts'
import { retryUntilAborted } from '../../../base/retry.ts'
import { abortedWhen, type Signal } from '../../../base/signal.ts'
import type { Cursor, Inbox, PendingRange } from '../../../cluster/state/regions.ts'
import { departedOf, type Peer, replicaOf } from '../../../data/model/replication-group.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Version } from '../../../engine/partition/versions.ts'
import { callFirstOwner } from '../key-ranges.ts'
import type { PeerCounters } from '../metrics.ts'
import { type Answer, addressOf, callRegion, malformed } from '../peer-client.ts'
import { versionsOf } from '../wire-versions.ts'
import type { RunDeps } from './deps.ts'
import { ALL_HASHES, addRange, follow, type ListedPartition, rangeOf } from './inbox.ts'
import { mergeVersions } from './merge.ts'

/** What the last answer of a partition has shown. `coveredAt` is monotonic, and `caughtUpAt` is wall time. */
type Pulled = { backlog: number; latencyMs: number; coveredAt: number; caughtUpAt?: number; isIdle?: boolean }

const CONCURRENT_RANGES = 4

export class Receiver {
  readonly inbox: Inbox
  readonly counters: PeerCounters = { writes: 0, writeUnits: 0, repairs: 0 }
  /** The last error of each loop that is failing. */
  readonly errors = new Map<unknown, Error>()
  /** Is called when a partition has ended, so that the peer is asked for its successors. */
  onFinal: () => void = () => {}
  /** Is called when an idle partition is pulled again. */
  onActive: () => void = () => {}
  readonly #deps: RunDeps
  readonly #peer: Peer
  readonly #pulled = new Map<Cursor, Pulled>()
  readonly #comparing = new Set<PendingRange>()
  #isRepairing = false
  #mayCompare = false

  constructor(deps: RunDeps, peer: Peer, inbox: Inbox | undefined) {
    this.#deps = deps
    this.#peer = peer
    this.inbox = inbox ?? { ranges: [], departures: this.#departures(), repairedAt: deps.clock.now() }
  }

  follow(listed: ListedPartition[], isYounger: boolean): void {
    for (const hashes of follow(this.inbox, listed, isYounger)) addRange(this.inbox, hashes, this.#comparing)
    for (const [id, cursor] of Object.entries(this.inbox.cursors!))
      if (!cursor.isFinal && !this.#pulled.has(cursor)) void this.#pullPartition(id, cursor)
  }

  /** Starts the comparisons that are due, if `mayCompare` allows it. */
  advance(mayCompare = this.#mayCompare): void {
    const { inbox } = this
    const { clock, timing } = this.#deps
    this.#mayCompare = mayCompare
    // The peer may have writes of a departed member that never reached this region.
    if (inbox.departures !== this.#departures()) addRange(inbox, ALL_HASHES, this.#comparing)
    inbox.departures = this.#departures()
    const outdated = this.#deps.table().group!.outdated?.[this.#peer.id]
    if (outdated?.kind === 'behind' && outdated.comparison !== inbox.comparison) {
      // Pulls never return a region's own writes.
      for (const partition of this.#deps.table().partitions) addRange(inbox, partition, this.#comparing)
      inbox.comparison = outdated.comparison
    }
    if (!mayCompare || !inbox.cursors) return
    for (const range of inbox.ranges)
      if (this.#comparing.size < CONCURRENT_RANGES && !this.#comparing.has(range)) void this.#compareRange(range)
    const isDue = inbox.repairFrom !== undefined || Math.abs(clock.now() - inbox.repairedAt) >= timing.repairMs
    if (isDue && inbox.ranges.length === 0 && !this.#isRepairing) void this.#repair()
  }

  /** Returns the time up to which all of the peer's writes have arrived, if that is known now. */
  caughtUpAt(): number | undefined {
    if (!this.#isCompared()) return undefined
    const open = Object.values(this.inbox.cursors!).filter(({ isDone }) => !isDone)
    const times = open.map(cursor => this.#pulled.get(cursor)?.caughtUpAt)
    return times.includes(undefined) ? undefined : Math.min(...(times as number[]))
  }

  /** Whether the comparison that an outdated replica has asked for is complete. */
  hasCompleted(comparison: string): boolean {
    return this.inbox.comparison === comparison && this.#isCompared()
  }

  /** Whether every partition has ended. If the peer is being deleted, all of its writes have then arrived. */
  get hasEnded(): boolean {
    return this.#isCompared() && Object.values(this.inbox.cursors!).every(({ isFinal }) => isFinal)
  }

  /** Whether all partitions are only watched, and no comparison is due. */
  get isIdle(): boolean {
    const all = [...this.#pulled.values()]
    return all.length > 0 && all.every(({ isIdle }) => isIdle) && this.#isCompared() && !this.awaitsSuccessors
  }

  /** Whether a partition has ended whose successors are not known yet. */
  get awaitsSuccessors(): boolean {
    return Object.values(this.inbox.cursors ?? {}).some(({ isFinal, isDone }) => isFinal && !isDone)
  }

  /** Returns undefined while nothing is being pulled. */
  measure(): { lagMs: number; backlog: number } | undefined {
    const { clock, timing } = this.#deps
    if (this.#pulled.size === 0) return undefined
    const totals = { lagMs: 0, backlog: 0 }
    for (const { backlog, latencyMs, coveredAt } of this.#pulled.values()) {
      // An idle partition answers only after its wait.
      const silentMs = clock.monotonic() - coveredAt
      totals.lagMs = Math.max(totals.lagMs, Math.round(latencyMs + (silentMs > 2 * timing.waitMs ? silentMs : 0)))
      totals.backlog += backlog
    }
    return totals
  }

  #isCompared(): boolean {
    const { cursors, ranges, departures } = this.inbox
    return cursors !== undefined && ranges.length === 0 && departures === this.#departures()
  }

  async #address(table: TableRecord) {
    const address = addressOf(table, this.#peer)
    return { ...address, epoch: await this.#deps.epochs.known(address.from, address.to) }
  }

  #departures(): number {
    return departedOf(this.#deps.table().group!).length
  }

  async #pullPartition(partition: string, cursor: Cursor): Promise<void> {
    const { clock, timing } = this.#deps
    const signal = abortedWhen(() => this.#deps.signal.aborted || this.inbox.cursors![partition] !== cursor)
    const pulled: Pulled = { backlog: 0, latencyMs: 0, coveredAt: clock.monotonic() }
    this.#pulled.set(cursor, pulled)
    /** The last pulls have found the log at this end. */
    let quiet: { end?: number; pulls: number; changed?: Promise<void> } = { pulls: 0 }
    while (!signal.aborted && !cursor.isFinal) {
      const start = clock.monotonic()
      const end = await this.#untilDone(cursor, signal, () => this.#pull(partition, cursor, pulled))
      if (end === undefined || end !== quiet.end || cursor.isFinal) quiet = { end, pulls: 0 }
      // One more pull follows, because the watch does not begin at once.
      else if (++quiet.pulls === timing.idlePulls) quiet.changed = this.#watch(partition, end, pulled, signal)
      else if (quiet.changed) {
        pulled.isIdle = true
        await quiet.changed
        pulled.isIdle = false
        quiet = { pulls: 0 }
        this.onActive()
      }
      const rest = start + timing.pullMs - clock.monotonic()
      if (pulled.backlog === 0 && rest > 0) await sleep(clock, rest)
    }
    this.#pulled.delete(cursor)
    if (!signal.aborted) this.onFinal()
  }

  #watch(partition: string, end: number, pulled: Pulled, signal: Signal): Promise<void> {
    const { idleWatch, clock, table } = this.#deps
    return idleWatch.changed(this.#peer.region, {
      partition: { ...addressOf(table(), this.#peer), partition, end },
      signal,
      unchangedAt: time => Object.assign(pulled, { caughtUpAt: time, coveredAt: clock.monotonic() }),
    })
  }

  /** Returns the end of the partition's log if nothing was new. */
  async #pull(partition: string, cursor: Cursor, pulled: Pulled): Promise<number | undefined> {
    const { clock, timing } = this.#deps
    const [table, sentAt, start] = [this.#deps.table(), clock.now(), clock.monotonic()]
    // The first answer shows at once whether this replica has caught up.
    const waitMs = pulled.caughtUpAt === undefined ? 0 : timing.waitMs
    const { mark, compared } = cursor
    const marks = [mark, compared].filter(each => each !== undefined)
    const request = { ...(await this.#address(table)), partition, after: cursor.next, marks, waitMs }
    const page = await callRegion(this.#deps, this.#peer.region, 'Pull', request, timing.timeoutMs)
    await this.#merge(table, page, sentAt, false)
    if (page.isLost) addRange(this.inbox, cursor, this.#comparing)
    cursor.next = page.next
    cursor.mark = page.mark
    if (cursor.compared === compared && (page.isLost || page.next === page.head)) cursor.compared = undefined
    if (page.isFinal) cursor.isFinal = true
    const waitedMs = Math.min(page.waitedMs, clock.monotonic() - start)
    pulled.coveredAt = clock.monotonic()
    pulled.backlog = Math.max(0, page.head - page.next)
    pulled.latencyMs = page.ageMs + (page.versions.length > 0 ? pulled.coveredAt - start - waitedMs : 0)
    if (pulled.backlog === 0) pulled.caughtUpAt = sentAt + waitedMs
    if (page.isLost) this.advance()
    return page.end
  }

  async #compareRange(range: PendingRange): Promise<void> {
    const { signal } = this.#deps
    this.#comparing.add(range)
    while (!signal.aborted && range.from !== range.to)
      range.from = (await this.#untilDone(range, signal, () => this.#comparePage(range, false))) ?? range.from
    this.#comparing.delete(range)
    if (signal.aborted) return
    this.inbox.ranges.splice(this.inbox.ranges.indexOf(range), 1)
    this.advance()
  }

  /** Compares the whole table slowly, to find what a fault has lost. */
  async #repair(): Promise<void> {
    const { inbox } = this
    const { clock, timing, signal } = this.#deps
    const { from: first, to } = rangeOf(ALL_HASHES)
    this.#isRepairing = true
    for (let from = inbox.repairFrom ?? first; from !== to; inbox.repairFrom = from) {
      await sleep(clock, timing.repairPageMs)
      const until = await this.#untilDone('repair', signal, () => this.#comparePage({ from, to }, true))
      if (until === undefined) return
      from = until
    }
    Object.assign(inbox, { repairFrom: undefined, repairedAt: clock.now() })
    this.#isRepairing = false
  }

  /** Sends the digests of this region's versions, merges the peer's other ones, and returns the next key. */
  async #comparePage(range: PendingRange, isRepair: boolean): Promise<string> {
    const { routes, clock, timing } = this.#deps
    const table = this.#deps.table()
    const [from, to] = [Buffer.from(range.from, 'base64'), Buffer.from(range.to, 'base64')]
    const { digests: known, until: end } = await callFirstOwner(routes, table, { from, to }, ({ replication }, own) =>
      replication.digests({ replica: replicaOf(table.group!), ...own }),
    )
    const keys = { start: range.from, end: end.toString('base64') }
    const request = { ...(await this.#address(table)), ...keys, known, departed: departedOf(table.group!) }
    const sentAt = clock.now()
    const page = await callRegion(this.#deps, this.#peer.region, 'Compare', request, timing.timeoutMs)
    const until = Buffer.from(page.until, 'base64')
    if (until.compare(from) <= 0 || until.compare(end) > 0) throw malformed(this.#peer.region, new RangeError())
    const cursor = page.partition && this.inbox.cursors![page.partition]
    if (cursor && page.mark) cursor.compared = page.mark
    await this.#merge(table, page, sentAt, isRepair)
    return until.toString('base64')
  }

  /** `table` is the record from before the versions were requested, at `sentAt`. */
  async #merge(table: TableRecord, page: Answer<'Pull' | 'Compare'>, sentAt: number, isRepair: boolean): Promise<void> {
    let versions: Version[]
    try {
      versions = versionsOf(table, page)
    } catch (error) {
      throw malformed(this.#peer.region, error as Error)
    }
    const request = {
      replica: replicaOf(table.group!),
      versions,
      notAfter: sentAt + this.#deps.timing.windowMs,
      isRepair,
    }
    const { merged, units } = await mergeVersions(this.#deps, table, request)
    this.counters.writes += merged
    if (isRepair) this.counters.repairs += merged
    // Like a restore, the first copy consumes no capacity.
    if (merged === 0 || table.filling) return
    this.counters.writeUnits += Object.values(units.indexes).reduce((sum, each) => sum + each, units.table)
    this.#deps.call().meter.consumedWrite(table, units)
  }

  async #untilDone<T>(loop: unknown, signal: Signal, work: () => Promise<T>): Promise<T | undefined> {
    const { clock, timing } = this.#deps
    const pauseMs = (attempts: number) => Math.min(timing.pullMs * 2 ** attempts, timing.waitMs)
    const onError = (error: Error) => void this.errors.set(loop, error)
    const result = await retryUntilAborted(clock, { pauseMs, signal, onError }, work)
    this.errors.delete(loop)
    return result
  }
}
