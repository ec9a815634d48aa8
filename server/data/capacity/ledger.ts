/** The buckets of one process, and the reports by which processes keep them in step. Times are milliseconds. */
import type { BucketSize } from './limits.ts'
import { type BucketReport, type Round, SharedBucket } from './shared-bucket.ts'

export const ROUND_MS = 1000

/** This stands in place of a key range for a resource as a whole. */
export const WHOLE = -1

/** A report has at most this many entries. The less urgent ones follow in later rounds. */
const MAX_ENTRIES = 500

export type ReportEntry = BucketReport & { resource: string; range: number }

/** The buckets for the reads or the writes of a table, a global index or an account. */
export class Resource {
  /** The buckets by key range. Only busy ranges have one. */
  readonly buckets = new Map<number, SharedBucket>()
  /** The units of this round in the ranges that have no bucket. */
  readonly coolRanges = new Map<number, number>()
}

export class CapacityLedger {
  readonly #resources = new Map<string, Resource>()
  readonly #peers = new Map<string, ReportEntry[]>()
  #round: Round

  constructor(now: number) {
    this.#round = { now, members: 1, isCutOff: false }
  }

  /** The latest round. Resources and buckets must be looked up again after it has changed. */
  get round(): Round {
    return this.#round
  }

  /** The number of resources in memory. */
  get size(): number {
    return this.#resources.size
  }

  resource(id: string): Resource {
    let resource = this.#resources.get(id)
    if (!resource) this.#resources.set(id, (resource = new Resource()))
    return resource
  }

  /** Returns a bucket with the given size. */
  bucket({ buckets }: Resource, range: number, size: BucketSize): SharedBucket {
    let bucket = buckets.get(range)
    if (!bucket) buckets.set(range, (bucket = new SharedBucket(size, this.#round)))
    bucket.resize(size)
    return bucket
  }

  /** Returns the rate at which all processes consume a resource. */
  throughput(id: string): number {
    return this.#resources.get(id)?.buckets.get(WHOLE)?.throughput ?? 0
  }

  /** If a range exceeds its limit, some process sees more than this rate. */
  busyRate({ rate }: BucketSize): number {
    return rate / (2 * this.#round.members)
  }

  /** Takes in another process's report. Each report must be passed only once. */
  receive(peer: string, report: ReportEntry[]): void {
    if (!this.#peers.has(peer)) this.#round = { ...this.#round, members: this.#peers.size + 2 }
    this.#peers.set(peer, report)
    for (const entry of report) {
      const { resource, range, balance, consumed } = entry
      const { buckets } = this.resource(resource)
      if (!buckets.has(range)) buckets.set(range, new SharedBucket(entry, this.#round, balance + consumed))
      buckets.get(range)!.receive(entry)
    }
  }

  removePeer(peer: string): void {
    this.#peers.delete(peer)
  }

  /** Ends a round, forgets idle buckets, and returns the report for the other processes. */
  settle(now: number, isCutOff = false): ReportEntry[] {
    this.#round = { now, members: this.#peers.size + 1, isCutOff }
    const demands = this.#peerDemands()
    const due: { resource: string; range: number; bucket: SharedBucket; urgency: number }[] = []
    for (const [resource, { buckets, coolRanges }] of this.#resources) {
      coolRanges.clear()
      for (const [range, bucket] of buckets) {
        bucket.settle(this.#round, demands.get(bucket) ?? 0)
        const urgency = this.#peers.size === 0 ? 0 : bucket.urgency(this.#round.members)
        if (bucket.isIdle(range === WHOLE ? 0 : this.busyRate(bucket.size) / 4)) buckets.delete(range)
        else if (urgency >= 1) due.push({ resource, range, bucket, urgency })
      }
      if (buckets.size === 0) this.#resources.delete(resource)
    }
    return due
      .sort((a, b) => b.urgency - a.urgency)
      .slice(0, MAX_ENTRIES)
      .map(({ resource, range, bucket }) => ({ resource, range, ...bucket.takeReport() }))
  }

  #peerDemands(): Map<SharedBucket, number> {
    const demands = new Map<SharedBucket, number>()
    for (const report of this.#peers.values()) {
      for (const { resource, range, demand } of report) {
        const bucket = this.#resources.get(resource)?.buckets.get(range)
        if (bucket) demands.set(bucket, (demands.get(bucket) ?? 0) + demand)
      }
    }
    return demands
  }
}
