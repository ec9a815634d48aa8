/** Routes item requests. A key's hash selects its partition; a range visits its partitions in order. */

import { withPauses } from '../../base/async/pausing.ts'
import { type Clock, sleep } from '../../base/clock.ts'
import { hashOfRow } from '../../data/codec/key.ts'
import { service } from '../../data/model/errors.ts'
import { slicesBetween } from '../../data/model/slices.ts'
import type { GlobalIndexRecord, PartitionSlice, TableRecord } from '../../data/model/table.ts'
import type { RangeRequest, WriteCommand, WriteOutcome } from '../../engine/partition/command.ts'
import { LOADING, type Neighbour, nearestOf, type SearchRequest } from '../../engine/partition/vector-search.ts'
import { NotLeading } from '../../engine/replica/errors.ts'
import { concatenated, countOf, viewing } from '../../engine/store/pages.ts'
import type { Image, Page } from '../../engine/store/rows.ts'
import type { Hashes, Items, RangePage, RangeTarget, Tables } from '../state/database.ts'
import type { Leaders, PartitionReader } from '../state/leaders.ts'
import { Gathering } from './gathering.ts'
import { HedgedReads } from './hedged-read.ts'
import { indexOf, LeaderClient, sliceOf } from './leader-client.ts'

const LAST_HASH = 2 ** 32 - 1

type Ask<T> = (reader: PartitionReader) => T | Promise<T>

export class ItemRouter implements Items {
  readonly #leaders: Leaders
  readonly #routes: LeaderClient
  readonly #clock: Clock
  readonly #hedge: HedgedReads
  readonly #indexWaitMs: number
  /** It is set only while `together` runs, so a retry is always a call of its own. */
  #gathering: Gathering | undefined

  /**
   * A read of a global index waits up to `indexWaitMs` for earlier writes to reach the index. In embedded mode this
   * takes a millisecond or two and lets programs see their own writes. 0 turns the wait off.
   */
  constructor(tables: Pick<Tables, 'find'>, leaders: Leaders, clock: Clock, indexWaitMs: number) {
    this.#leaders = leaders
    this.#routes = new LeaderClient(tables, leaders, clock)
    this.#clock = clock
    this.#hedge = new HedgedReads(clock)
    this.#indexWaitMs = indexWaitMs
  }

  get(table: TableRecord, key: Buffer, consistent: boolean): Promise<Image | undefined> {
    const ask = (there: PartitionReader) => (this.#gathering ? this.#gathering.get(there, key) : there.get(key))
    const askLeader = () => this.#routes.callOwnerOf(key, table, ask)
    if (consistent || !this.#leaders.reader) return askLeader()
    return this.#readAny(sliceOf(table.partitions, key).id, ask, askLeader)
  }

  write(table: TableRecord, command: WriteCommand): Promise<WriteOutcome> {
    return this.#routes.callOwnerOf(
      command.key,
      table,
      leader => this.#gathering?.write(leader, table, command) ?? leader.write(command),
    )
  }

  together<T>(start: () => T): T {
    if (this.#gathering) return start()
    const gathering = (this.#gathering = new Gathering(this.#leaders))
    try {
      return start()
    } finally {
      this.#gathering = undefined
      gathering.send()
    }
  }

  range(table: TableRecord, target: RangeTarget, request: RangePage, consistent: boolean): Promise<Page> {
    return this.#routes.retryAfterSplit(table, current =>
      this.#range(current, latestTarget(current, target), request, consistent),
    )
  }

  async #range(table: TableRecord, target: RangeTarget, request: RangePage, consistent: boolean): Promise<Page> {
    const slices = target && 'globalIndex' in target ? target.globalIndex.partitions : table.partitions
    const index = target && 'localIndex' in target ? target.localIndex : undefined
    if (target && 'globalIndex' in target) await this.#indexCaughtUp(table, target.globalIndex.id)
    const touched = slicesOf(slices, request)
    if (request.reverse) touched.reverse()
    const pages: Page[] = []
    const { from, to, after, reverse, limit, maxBytes, splice, view } = request
    let rest: RangeRequest = { index, from, to, after, reverse, limit, maxBytes, splice, view }
    for (const { id } of touched) {
      const part = rest
      const ask = (there: PartitionReader) => there.range(part)
      const askLeader = () => this.#routes.call(id, table, ask, target)
      const page = await (consistent || !this.#leaders.reader ? askLeader() : this.#readAny(id, ask, askLeader))
      // Pages can be joined only if all of them have had the view.
      pages.push(view && !page.spliced ? await withPauses(this.#clock, viewing(page, view)) : page)
      if (page.cut || pages.length === touched.length) break
      rest = remainder(rest, page)
    }
    return concatenated(pages)
  }

  search(table: TableRecord, index: GlobalIndexRecord, hashes: Hashes, request: SearchRequest): Promise<Neighbour[]> {
    return this.#routes.retryAfterSplit(table, async current => {
      const globalIndex = indexOf(current, index.id) ?? index
      await this.#indexCaughtUp(current, index.id)
      const touched = slicesBetween(globalIndex.partitions, hashes.from, hashes.to - 1)
      const parts = await Promise.all(touched.map(({ id }) => this.#searchPartition(id, current, globalIndex, request)))
      return nearestOf(parts, request.topK)
    })
  }

  /**
   * A leader may still be loading its vectors, or lack the memory or the time for them. Its followers are asked then. A
   * search that is merely slow stays with the leader, because a follower would have to load the vectors first.
   */
  #searchPartition(id: string, table: TableRecord, globalIndex: GlobalIndexRecord, request: SearchRequest) {
    const ask = async (there: PartitionReader) => there.search(request)
    const askFollowers = (refusal: Error) => {
      if (refusal.name === 'ValidationException') throw refusal
      // If no follower answers, the client gets the leader's refusal.
      return this.#askFollowers(id, ask).catch(() => Promise.reject(refusal))
    }
    const askLeader = () =>
      this.#routes
        .call(id, table, leader => leader.search(request).catch(askFollowers), { globalIndex })
        .catch(error => {
          throw error.message === LOADING ? service('ServiceUnavailable', LOADING, 503) : error
        })
    const reader = this.#leaders.reader?.(id)
    return reader ? this.#hedge.read({ first: ask(reader), second: askLeader, isLeaderFirst: false }) : askLeader()
  }

  /** Reads from the nearest replica. The leader answers for a follower that fails or is slow, and a follower for a slow leader. */
  #readAny<T>(partition: string, ask: Ask<T>, askLeader: () => Promise<T>): Promise<T> {
    const reader = this.#leaders.reader?.(partition)
    const onOutrun = (since: number) => this.#leaders.outrun?.(partition, reader, since)
    if (!reader) {
      const second = () => this.#askFollowers(partition, ask)
      return this.#hedge.read({ first: askLeader(), second, isLeaderFirst: true, onOutrun })
    }
    const askReader = async () => ask(reader)
    return this.#hedge.read({ first: askReader(), second: askLeader, isLeaderFirst: false, onOutrun })
  }

  /** Asks one follower after the other, and fails like the last one. */
  async #askFollowers<T>(partition: string, ask: Ask<T>): Promise<T> {
    let failure: unknown = new NotLeading(`partition ${partition} has no follower that can answer`)
    for (const follower of this.#leaders.followers?.(partition) ?? []) {
      try {
        return await ask(follower)
      } catch (error) {
        failure = error
      }
    }
    throw failure
  }

  #indexCaughtUp(table: TableRecord, index: string): Promise<unknown> | undefined {
    if (this.#indexWaitMs === 0) return undefined
    const waits = table.partitions.flatMap(({ id }) => this.#leaders.find(id)?.indexCaughtUp(index) ?? [])
    if (waits.length === 0) return undefined
    return Promise.race([Promise.allSettled(waits), sleep(this.#clock, this.#indexWaitMs)])
  }
}

/** Returns the request for the next partition, with the limits that the page has left. */
function remainder(request: RangeRequest, page: Page): RangeRequest {
  const { limit, maxBytes } = request
  return { ...request, limit: limit === undefined ? undefined : limit - countOf(page), maxBytes: maxBytes - page.bytes }
}

/** Returns the slices that the rest of the range touches, in key order. */
function slicesOf(slices: PartitionSlice[], { from, to, after, reverse }: RangePage): PartitionSlice[] {
  if (slices.length === 1) return [...slices]
  const first = hashBound(after && !reverse ? after : from, 0)
  const last = hashBound(after && reverse ? after : to, LAST_HASH)
  return slicesBetween(slices, first, last)
}

/** Returns the hash at the start of a range bound, or `fallback` if the bound is shorter than a hash. */
function hashBound(bound: Buffer, fallback: number): number {
  return bound.length >= 4 ? hashOfRow(bound) : fallback
}

/** Returns the target with the index partitions of the given table record. */
function latestTarget(table: TableRecord, target: RangeTarget): RangeTarget {
  if (!target || !('globalIndex' in target)) return target
  return { globalIndex: indexOf(table, target.globalIndex.id) ?? target.globalIndex }
}
