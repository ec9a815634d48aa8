/**
 * The scrubber finds silent damage in rows that no request reads. It slowly compares the replicas of the partitions led
 * here. A replica that differs from the majority stops and is rebuilt (rebuild.ts); a leader first transfers
 * leadership. Without a majority the partition stops.
 */

import type { Logger } from '../../../base/logger.ts'
import { Pacer } from '../../../base/pacer.ts'
import { Periodic } from '../../../base/periodic.ts'
import { Differing, type Finding } from '../../../engine/replica/digest.ts'
import { tableAt } from '../../../engine/store/digests.ts'
import type { HostedPartition } from '../hosted-partition.ts'
import { type ComparisonDeps, ReplicaComparison } from './compare.ts'
import { findMajority, type Majority } from './majority.ts'

export type ScrubSettings = {
  /** The rate in bytes per second for all partitions led here. 0 disables the scrubber. */
  rate: number
  /** The pause after a partition was compared completely. */
  intervalMs: number
  /** The pause after a comparison failed. */
  retryMs: number
}

/** The default rate in MB per second, which is 600 GB per week. */
const RATE = 1

/** A smaller page counts as this much, because each comparison calls all replicas. */
const MIN_PAGE_BYTES = 64 * 1024

/** After the ciphertexts of a page have differed, this many pages are decrypted without trying that first. */
const DECRYPTED_PAGES = 16

/** The pause when there was nothing to compare. */
const IDLE_MS = 1000

/** `rate` is in MB per second. */
export function scrubSettingsFor(rate = RATE): ScrubSettings {
  return { rate: rate * 1_000_000, intervalMs: 6 * 3600_000, retryMs: 30_000 }
}

export const NO_SCRUBBING = scrubSettingsFor(0)

export type ScrubberDeps = ComparisonDeps & {
  logger: Logger
  /** Returns all partitions of this node. */
  hosted(): Iterable<HostedPartition>
}

type Progress = {
  /** The monotonic time of the next comparison. */
  due: number
  /** The cursor of the next page. */
  from?: string
  /** The number of pages that are still to be compared by their values; see `#compare`. */
  decrypted?: number
  /** Whether this page has differed once and must be compared again. */
  needsRecheck?: boolean
  /** The description of a mismatch that has no majority yet. */
  disagreement?: string
  /** The last search that found the partition led here. */
  foundIn?: number
}

export class Scrubber extends Periodic {
  readonly #deps: ScrubberDeps
  readonly #settings: ScrubSettings
  readonly #pacer: Pacer
  readonly #comparison: ReplicaComparison
  /** The progress of each partition led here. */
  readonly #progress = new Map<string, Progress>()
  #searches = 0
  /** The bytes compared, counted once for all replicas. */
  bytes = 0
  /** The number of complete comparisons of a partition. */
  rounds = 0
  /** The number of confirmed mismatches. */
  differences = 0

  constructor(deps: ScrubberDeps, scrubbing: ScrubSettings) {
    super(deps.clock, IDLE_MS, () => this.#run())
    this.#deps = deps
    this.#settings = scrubbing
    this.#pacer = new Pacer(deps.clock, scrubbing.rate)
    this.#comparison = new ReplicaComparison(deps)
  }

  override start(): void {
    if (this.#settings.rate > 0) super.start()
  }

  /** Describes a mismatch that cannot be settled while a replica is down. */
  disagreement(partition: string): string | undefined {
    return this.#progress.get(partition)?.disagreement
  }

  async #run(): Promise<void> {
    const bytes = await this.#step()
    if (bytes > 0) this.runAfter(this.#pacer.charge(Math.max(bytes, MIN_PAGE_BYTES)))
  }

  /** Compares one page and returns its size. */
  async #step(): Promise<number> {
    const { clock, logger } = this.#deps
    const hosted = this.#next()
    if (!hosted) return 0
    const progress = this.#progress.get(hosted.id)!
    try {
      return await this.#compare(hosted, progress)
    } catch (error) {
      logger.warn({ err: error, partition: hosted.id }, 'comparing replicas failed; retrying later')
      progress.due = clock.monotonic() + this.#settings.retryMs
      return 0
    }
  }

  /** Returns the partition that has been due the longest. */
  #next(): HostedPartition | undefined {
    const now = this.#deps.clock.monotonic()
    const search = ++this.#searches
    let first: HostedPartition | undefined
    let [earliest, led] = [Number.POSITIVE_INFINITY, 0]
    for (const hosted of this.#deps.hosted()) {
      if (!hosted.leader || hosted.replicas.length < 2) continue
      let progress = this.#progress.get(hosted.id)
      if (!progress) this.#progress.set(hosted.id, (progress = { due: now }))
      progress.foundIn = search
      led += 1
      if (progress.due >= earliest) continue
      earliest = progress.due
      first = hosted
    }
    if (led < this.#progress.size)
      for (const [id, { foundIn }] of this.#progress) if (foundIn !== search) this.#progress.delete(id)
    return earliest <= now ? first : undefined
  }

  /**
   * Replicas store the ciphertexts that their leader has made, so comparing those spares decrypting every item. They
   * differ if the items were converted or encrypted again, and then the values decide.
   */
  async #compare(hosted: HostedPartition, progress: Progress): Promise<number> {
    const { node, clock, logger } = this.#deps
    const { replica, replicas, id } = hosted
    const { from, decrypted = 0 } = progress
    const asStored = decrypted === 0 && replica!.encryption.state !== undefined
    const page = { ...(from !== undefined && { from }), ...(asStored && { asStored }) }
    const { position, rows } = await this.#comparison.compare(id, replicas, () => replica!.progress.applied, page)
    const own = rows.get(node)
    const verdict = findMajority(
      new Map([...rows].map(([name, { digest, next }]) => [name, `${digest} ${next}`])),
      replicas,
    )
    if (!own || verdict.kind === 'alone') {
      progress.due = clock.monotonic() + this.#settings.retryMs
      return 0
    }
    if (verdict.kind === 'same') {
      this.bytes += own.bytes
      const due = own.next === undefined ? this.#ended() : progress.due
      this.#progress.set(id, { due, from: own.next, decrypted: Math.max(0, decrypted - 1) })
      return own.bytes
    }
    if (asStored) {
      progress.decrypted = DECRYPTED_PAGES
      return own.bytes
    }
    // A mismatch counts only if a second comparison confirms it.
    progress.needsRecheck = !progress.needsRecheck
    if (progress.needsRecheck) return own.bytes
    this.differences += 1
    progress.due = clock.monotonic() + this.#settings.retryMs
    const about = { table: tableAt(progress.from), position }
    logger.error({ partition: id, ...about, ...verdict }, 'the replicas of a partition are not the same')
    progress.disagreement = await this.#act(hosted, verdict, about)
    return own.bytes
  }

  /** Counts a complete comparison and returns the time of the next one. */
  #ended(): number {
    this.rounds += 1
    return this.#deps.clock.monotonic() + this.#settings.intervalMs
  }

  /** Stops the wrong replicas, or returns a description if the mismatch cannot be settled yet. */
  async #act(
    hosted: HostedPartition,
    verdict: Extract<Majority, { kind: 'decided' | 'undecided' }>,
    about: Pick<Finding, 'table' | 'position'>,
  ): Promise<string | undefined> {
    const isDecided = verdict.kind === 'decided'
    const wrong = isDecided ? verdict.wrong : verdict.differing
    const findingOf = (node: string): Finding => {
      const others = isDecided ? verdict.right : wrong.filter(other => other !== node)
      return { ...about, others, isDecided }
    }
    const { node: own, nodeClient } = this.#deps
    if (!isDecided && !verdict.allAnswered) return new Differing(findingOf(own)).message
    for (const node of wrong) if (node !== own) await nodeClient.distrust(node, hosted.id, findingOf(node))
    if (wrong.includes(own))
      await hosted.distrust(new Differing(findingOf(own)), isDecided ? verdict.right[0] : undefined)
    return undefined
  }
}
