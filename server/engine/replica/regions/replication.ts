/** A leader's part in a global table: it offers its versions to other regions, and merges theirs. */

import type { Clock } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import { SHORTEST_CALL_MS } from '../../../base/network/network-timeouts.ts'
import type { JobKind } from '../../../base/scheduler/job.ts'
import type { Scheduler } from '../../../base/scheduler/scheduler.ts'
import { addUnits, noUnits } from '../../../data/capacity/units.ts'
import { imageChange } from '../../partition/evaluate.ts'
import {
  type DifferencesRequest,
  type DigestsPage,
  digestOf,
  isLater,
  type KeysRequest,
  type MergeAnswer,
  type MergeRequest,
  OLDEST,
  type OutboxMark,
  PAGE_BYTES,
  PAGE_KEYS,
  type PullPage,
  type PullRequest,
  type RegionFence,
  type Version,
  type VersionsPage,
} from '../../partition/versions.ts'
import type { Obsolete, OutboxRow } from '../../store/stamps.ts'
import type { Store } from '../../store/store.ts'
import { NotLeading } from '../errors.ts'
import { type Stage, stageOf } from '../life-cycle.ts'
import type { LoadSampler } from '../load/load-sample.ts'
import type { Applier } from '../log/applier.ts'
import type { LeaderLease } from '../reads/read-guard.ts'
import type { Locks } from '../transactions/locks.ts'
import type { Batches } from '../writes/batches.ts'
import type { AppendPipeline } from '../writes/pipeline.ts'

export type ReplicationDeps = {
  partition: string
  scheduler: Scheduler
  store: Store
  applier: Applier
  pipeline: AppendPipeline
  batches: Batches
  locks: Locks
  leaderLease: LeaderLease
  load: LoadSampler
  clock: Clock
  /** Resolves when writes may proceed. Returns undefined if they may now. */
  room(): Promise<void> | undefined
  /** Resolves when an entry was applied, or after `ms`. */
  grown(ms: number): Promise<void>
}

/** Items are loaded in groups of this size, so that a page of large items does not load many more than it returns. */
const GROUP_KEYS = 32
const COLLECTION: JobKind = { name: 'tombstone-collection', priority: 'normal' }
/** A collection that needs longer than this is not keeping up with the writes. */
const COLLECT_URGENT_MS = 60_000
/** A call ends well before the RPC deadline. */
const COLLECT_MS = 3000
invariant(COLLECT_MS < SHORTEST_CALL_MS, 'a collection must be answered before its caller gives up')

/** Every method may throw NotLeading, and may be repeated. */
export class Replication {
  readonly #deps: ReplicationDeps
  /** Most pulls bring the mark of the last page, which saves reading it. It is valid for one member ID. */
  #lastMark: OutboxMark | undefined
  #markedMember = ''
  /** The monotonic time since which calls of `collect` have left work. */
  #collectingSince: number | undefined

  constructor(deps: ReplicationDeps) {
    this.#deps = deps
  }

  async pull(request: PullRequest): Promise<PullPage> {
    const isRewound = await this.#isRewound(request)
    const page = await this.#nextPage(isRewound ? { ...request, after: undefined } : request)
    return { ...page, isRewound, mark: page.mark ?? (await this.#markAt(page.next)) }
  }

  /** A leader has every write that an earlier one has offered, unless the partition went back in time. */
  async #isRewound({ replica: fence, after = 0, marks = [] }: PullRequest): Promise<boolean> {
    this.#check(fence)
    if (this.#markedMember !== fence.id) this.#lastMark = undefined
    this.#markedMember = fence.id
    if (Math.max(after, ...marks.map(({ number }) => number)) > this.#deps.store.stamps.head()) return true
    for (const { number, time } of marks) {
      const own = await this.#markAt(number)
      if (own && own.time !== time) return true
    }
    return false
  }

  /** Returns undefined if the outbox no longer has that number. */
  async #markAt(number: number): Promise<OutboxMark | undefined> {
    if (number === 0) return undefined
    if (this.#lastMark?.number === number) return this.#lastMark
    return this.#markIn(await this.#deps.store.stamps.outbox(number - 1, 1), number)
  }

  #markIn(rows: OutboxRow[], number: number): OutboxMark | undefined {
    const row = rows.findLast(({ first }) => first <= number)
    this.#lastMark = row && { number, time: row.time }
    return this.#lastMark
  }

  async #nextPage({ replica: fence, after, waitMs }: PullRequest): Promise<PullPage> {
    const { store, applier, clock, grown } = this.#deps
    const start = clock.monotonic()
    const waited = () => clock.monotonic() - start
    let { stage } = this.#check(fence)
    while (store.stamps.head() === after && !this.#hasEnded(stage) && waited() < waitMs) {
      await grown(Math.ceil(waitMs - waited()))
      stage = this.#check(fence).stage
    }
    const head = store.stamps.head()
    const hasEnded = this.#hasEnded(stage)
    const page = { versions: [], next: head, head, isLost: false, isFinal: hasEnded, waitedMs: waited(), ageMs: 0 }
    if (after === head) return { ...page, end: applier.state.position }
    if (after === undefined) return { ...page, isLost: true }
    const rows = await store.stamps.outbox(after, PAGE_KEYS)
    const [oldest] = rows
    if (!oldest || oldest.first > after + 1) return { ...page, isLost: true }
    const received = after + 1 - oldest.first
    const keys = rows.flatMap(row => row.keys).slice(received, received + PAGE_KEYS)
    // A version from another region has replaced the write. That region offers it.
    const { versions, count } = await this.#read(keys, fence.id)
    const next = after + count
    const ageMs = Math.max(0, clock.now() - oldest.time)
    const mark = this.#markIn(rows, next)
    return { ...page, versions, next, mark, head: Math.max(head, next), isFinal: hasEnded && next >= head, ageMs }
  }

  async digests(request: KeysRequest): Promise<DigestsPage> {
    const { keys, until } = await this.#list(request)
    return { digests: keys.map(({ key, stamp = OLDEST }) => digestOf(key, stamp)), until }
  }

  async differences(request: DifferencesRequest): Promise<VersionsPage> {
    const { keys, until } = await this.#list(request)
    const known = new Set(request.known)
    const unknown = keys.filter(({ key, stamp = OLDEST }) => !known.has(digestOf(key, stamp))).map(({ key }) => key)
    const { versions, count } = await this.#read(unknown)
    return { versions, until: unknown[count] ?? until }
  }

  /** Resolves when every version is durable, has lost against a durable one, or is locked. Errors: ThrottlingException. */
  async merge({ replica: fence, versions, notAfter, isRepair }: MergeRequest): Promise<MergeAnswer> {
    const { store, batches, locks, load, clock, room } = this.#deps
    await store.items.with(
      versions.map(({ key }) => key),
      room,
    )
    const refusal = batches.throttle(versions.some(({ image }) => image)) ?? batches.refusal()
    if (refusal) throw refusal
    const own = batches.table.replica
    // INV-W3: once this partition knows that a member is gone, no version that was read from it can still arrive.
    if (own?.id !== fence.id || own.departures > fence.departures) throw otherMembers()
    if (clock.now() > notAfter) throw new NotLeading('the versions are outdated; check the clocks if this repeats')
    const answer: MergeAnswer = { merged: 0, locked: [], units: noUnits() }
    for (const [position, version] of versions.entries()) {
      load.count(version.key)
      if (locks.size > 0 && locks.holder(version.key)) answer.locked.push(position)
      else this.#merge(version, isRepair, answer)
    }
    await batches.drained()
    return answer
  }

  #merge({ key, image, stamp }: Version, isRepair: boolean, answer: MergeAnswer): void {
    const { batches } = this.#deps
    const row = batches.current(key, batches.pending(key))
    const own = batches.stamp(key)
    const hasItem = row.size() !== undefined
    const hasVersion = hasItem || own?.deletedAt !== undefined
    if (hasVersion && !isLater(stamp, own ?? OLDEST)) return
    // The periodic comparison must not bring back a tombstone that this region has already removed.
    if (!hasVersion && isRepair && !image) return
    const { effect, units } = imageChange(batches.table, key, hasItem ? row.image() : undefined, image)
    effect.stamp = { time: stamp.time, origin: stamp.origin }
    batches.add(effect)
    answer.merged += 1
    addUnits(answer.units, units)
  }

  /** Removes obsolete tombstones and outbox rows in small steps, and returns whether it has finished. */
  async collect(fence: RegionFence, obsolete: Obsolete): Promise<boolean> {
    const { partition, store, pipeline, clock, scheduler } = this.#deps
    const begunAt = clock.monotonic()
    const since = (this.#collectingSince ??= begunAt)
    const hasWork = () => {
      this.#check(fence)
      return store.stamps.has(obsolete)
    }
    let isLeft = await hasWork()
    const step = async () => {
      this.#check(fence)
      await pipeline.propose({ kind: 'collect', ...obsolete })
      isLeft = await hasWork()
      return { more: isLeft && clock.monotonic() - begunAt < COLLECT_MS }
    }
    const isUrgent = () => clock.monotonic() - since > COLLECT_URGENT_MS
    if (isLeft) await scheduler.run(COLLECTION, { partition, step, isUrgent })
    if (!isLeft) this.#collectingSince = undefined
    return !isLeft
  }

  #list({ replica: fence, from, to }: KeysRequest) {
    const { stage, own } = this.#check(fence)
    if (stage === 'sealed' || stage === 'retired') throw new NotLeading('other partitions have taken over')
    if (own.departures < fence.departures) throw otherMembers()
    return this.#deps.store.stamps.list(from, to, PAGE_KEYS)
  }

  /**
   * Returns the current versions of the first `count` keys, which are as many as fit into a page. With `own`, which is
   * this region's ID, those of other regions are left out.
   */
  async #read(keys: Buffer[], own?: string) {
    const { store, batches } = this.#deps
    // A comparison reads the store, because it may ask for items from before the table last became global.
    const recent = (key: Buffer) => (own === undefined ? undefined : batches.recentVersion(key))
    const isUnknown = (key: Buffer) => !recent(key)
    const versions: Version[] = []
    const seen = new Set<string>()
    let count = 0
    let bytes = 0
    for (; count < keys.length && bytes < PAGE_BYTES; count++) {
      if (count % GROUP_KEYS === 0)
        await store.items.with(keys.slice(count, count + GROUP_KEYS).filter(isUnknown), () => {})
      const key = keys[count]!
      if (seen.size === seen.add(key.toString('latin1')).size) continue
      const version = recent(key) ?? {
        key,
        image: store.reader.get(key),
        stamp: store.stamps.get(key) ?? OLDEST,
      }
      if (!(version.image || version.stamp.deletedAt !== undefined)) continue
      if (own !== undefined && version.stamp.origin !== own) continue
      versions.push(version)
      bytes += version.image?.json.length ?? 0
    }
    return { versions, count }
  }

  /** Whether no further write can reach the outbox. Prepared transactions are still resolved in a closing partition. */
  #hasEnded(stage: Stage): boolean {
    const { locks, batches } = this.#deps
    if (stage === 'closing') return locks.size === 0 && batches.waitingBytes === 0
    return stage === 'sealed' || stage === 'retired'
  }

  /**
   * Returns the partition's stage, and what it knows of the group. A deposed leader must not claim that there are no
   * further writes (INV-R7).
   */
  #check({ id }: RegionFence): { stage: Stage; own: RegionFence } {
    const { leaderLease, applier } = this.#deps
    leaderLease.check()
    const { schema } = applier
    const own = schema?.table.replica
    if (!schema || own?.id !== id) throw otherMembers()
    const stage = stageOf(schema)
    if (stage === 'filling') throw new NotLeading('the partition is still being filled')
    return { stage, own }
  }
}

function otherMembers(): NotLeading {
  return new NotLeading('the partition knows other members of the global table than the caller')
}
