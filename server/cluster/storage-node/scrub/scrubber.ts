/**
 * The scrubber finds silent damage in rows that no request reads. It slowly compares the replicas of the partitions led
 * here. A replica that differs from the majority stops and is rebuilt (rebuild.ts); a leader first transfers
 * leadership. Without a majority the partition stops.
 */

import { invariant } from '../../../base/invariant.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Job, StepResult } from '../../../base/scheduler/job.ts'
import { hashRange } from '../../../data/codec/range.ts'
import type { Leader } from '../../../engine/replica/leader.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import { Differing, type Finding } from '../../../engine/replica/storage/digest.ts'
import { cursorAfter, itemAt, tableAt } from '../../../engine/store/digests.ts'
import type { HostedPartition } from '../hosting/hosted-partition.ts'
import { type ComparisonDeps, ReplicaComparison } from './compare.ts'
import { firstRound } from './first-round.ts'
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

/** After the stored bytes of a page have differed, this many pages are decrypted without trying that first. */
const DECRYPTED_PAGES = 16

const EVERY_MS = 1000

/** `rate` is in MB per second. */
export function scrubSettingsFor(rate = RATE): ScrubSettings {
  return { rate: rate * 1_000_000, intervalMs: 6 * 3600_000, retryMs: 30_000 }
}

export const NO_SCRUBBING = scrubSettingsFor(0)

export type ScrubberDeps = ComparisonDeps & {
  logger: Logger
  hosted(partition: string): HostedPartition | undefined
}

/** The next page to compare. */
type Page = {
  /** The cursor, which the first page does not have. */
  from: string | undefined
  /** The number of pages that are still to be compared by their values; see `#compare`. */
  decrypted: number
  /** The description of a mismatch in this page that has no majority yet. */
  disagreement?: string
  /**
   * Whether the comparison began in the middle of the items. It then continues with the first page after the last page.
   */
  wraps?: boolean
}

/** `until` is a monotonic time. */
type Progress =
  | { kind: 'comparing'; page: Page }
  /** The page has differed once, and a mismatch counts only if a second comparison confirms it. */
  | { kind: 'confirming'; page: Page }
  /** The page could not be compared, or its mismatch is being repaired. */
  | { kind: 'postponed'; page: Page; until: number }
  /** The partition was compared completely, or its leader is new. The next round skips `share` of the items at first. */
  | { kind: 'resting'; until: number; share?: number }

type Working = Exclude<Progress, { kind: 'resting' }>

const FIRST_PAGE: Page = { from: undefined, decrypted: 0 }

export class Scrubber implements Job<Replica> {
  readonly name = 'scrub'
  readonly priority = 'low'
  /** The cost is higher because this job takes full pages even while the process serves requests. */
  readonly cost = 4
  readonly mutex = 'scrub'
  readonly warning = 'comparing replicas failed; retrying later'
  readonly rate: number
  readonly everyMs = EVERY_MS
  readonly retryMs: number
  readonly #deps: ScrubberDeps
  readonly #intervalMs: number
  readonly #comparison: ReplicaComparison
  readonly #progress = new WeakMap<Leader, Progress>()
  /** The bytes compared, counted once for all replicas. */
  bytes = 0
  /** The number of complete comparisons of a partition. */
  rounds = 0
  /** The number of confirmed mismatches. */
  differences = 0

  constructor(deps: ScrubberDeps, { rate, intervalMs, retryMs }: ScrubSettings) {
    this.rate = rate
    this.retryMs = retryMs
    this.#deps = deps
    this.#intervalMs = intervalMs
    this.#comparison = new ReplicaComparison(deps)
  }

  /** Describes a mismatch that cannot be settled while a replica is down. */
  disagreement(leader: Leader | undefined): string | undefined {
    const progress = leader && this.#progress.get(leader)
    return progress?.kind === 'resting' ? undefined : progress?.page.disagreement
  }

  isDue(replica: Replica): boolean {
    const { partition, leader } = replica
    if (!leader) return false
    const progress = this.#progressOf(replica, leader)
    if ('until' in progress && progress.until > this.#deps.clock.monotonic()) return false
    return (this.#deps.hosted(partition)?.replicas.length ?? 0) > 1
  }

  async step(replica: Replica): Promise<StepResult> {
    const { leader } = replica
    const hosted = this.#deps.hosted(replica.partition)
    invariant(leader !== undefined && hosted !== undefined, 'only the leader of a partition compares its replicas')
    const known = this.#progressOf(replica, leader)
    const before: Working = known.kind === 'resting' ? { kind: 'comparing', page: pageAt(known.share, leader) } : known
    const key = itemAt(before.page.from)
    const share = key && leader.shareBefore(key)
    const { progress, bytes } = await this.#compare(hosted, replica, before)
    this.#progress.set(leader, progress)
    const more = progress.kind === 'comparing' || progress.kind === 'confirming'
    return { more, bytes: Math.max(bytes, MIN_PAGE_BYTES), progress: more ? share : undefined }
  }

  #progressOf(replica: Replica, leader: Leader): Progress {
    if (!this.#progress.has(leader)) {
      const { delayMs, share } = firstRound(
        replica.partition,
        leader.epoch,
        (1000 * replica.space.keptBytes) / this.rate,
      )
      this.#progress.set(leader, { kind: 'resting', until: this.#deps.clock.monotonic() + delayMs, share })
    }
    return this.#progress.get(leader)!
  }

  /**
   * Compares one page. Replicas store the bytes that their leader has made, so a thread can hash those without a key.
   * They differ if the items were converted or encrypted again, and then the values decide.
   */
  async #compare(
    hosted: HostedPartition,
    replica: Replica,
    before: Working,
  ): Promise<{ progress: Progress; bytes: number }> {
    const { node, clock, logger } = this.#deps
    const { replicas, id } = hosted
    const { page } = before
    const { from, decrypted, wraps } = page
    const asStored = decrypted === 0
    const question = { ...(from !== undefined && { from }), ...(asStored && { asStored }) }
    const { position, rows } = await this.#comparison.compare(id, replicas, () => replica.progress.applied, question)
    const own = rows.get(node)
    const verdict = findMajority(
      new Map([...rows].map(([name, { digest, next }]) => [name, `${digest} ${next}`])),
      replicas,
    )
    const until = clock.monotonic() + this.retryMs
    if (!own || verdict.kind === 'alone') return { progress: { kind: 'postponed', page, until }, bytes: 0 }
    const { bytes, next } = own
    if (verdict.kind === 'same') {
      this.bytes += bytes
      if (next === undefined)
        return { progress: wraps ? { kind: 'comparing', page: FIRST_PAGE } : this.#ended(), bytes }
      return {
        progress: { kind: 'comparing', page: { from: next, decrypted: Math.max(0, decrypted - 1), wraps } },
        bytes,
      }
    }
    if (asStored) return { progress: { kind: 'comparing', page: { ...page, decrypted: DECRYPTED_PAGES } }, bytes }
    if (before.kind !== 'confirming') return { progress: { kind: 'confirming', page }, bytes }
    this.differences += 1
    const about = { table: tableAt(from), position }
    logger.error({ partition: id, ...about, ...verdict }, 'the replicas of a partition are not the same')
    const disagreement = await this.#act(hosted, verdict, about)
    return { progress: { kind: 'postponed', page: { ...page, disagreement }, until }, bytes }
  }

  #ended(): Progress {
    this.rounds += 1
    return { kind: 'resting', until: this.#deps.clock.monotonic() + this.#intervalMs }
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

function pageAt(share: number | undefined, leader: Leader): Page {
  const hashes = share === undefined ? undefined : leader.statistics().hashes
  if (!hashes) return FIRST_PAGE
  const hash = Math.floor(hashes.least + share! * (hashes.greatest - hashes.least))
  return { from: cursorAfter(hashRange(hash, hash + 1).from), decrypted: 0, wraps: true }
}
