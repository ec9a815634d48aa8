/** Measures how close etcd is to its quota, and compacts its history when it is close. */
import type { Etcd3 } from 'etcd3'
import { getText } from '../../base/network/get-text.ts'

/** The sizes are those of the fullest member. */
export type EtcdSpace = {
  /** The quota applies to this size of the database file, which includes free pages. */
  sizeBytes: number
  /** The size without those free pages that etcd can be expected to reuse before its file grows. */
  usedBytes?: number
  /** The quota is undefined if the member does not serve `/metrics` on its client URL. */
  quotaBytes: number | undefined
  /** True while the NOSPACE alarm is raised. */
  isFull: boolean
}

type Tls = { ca: Buffer; certificate?: Buffer; key?: Buffer }

export const FREE_ETCD_SPACE =
  'run "etcdctl compact REVISION", "etcdctl defrag --cluster" and "etcdctl alarm disarm", then enable auto-compaction or raise --quota-backend-bytes'

const TIMEOUT_MS = 1000
const MAX_METRICS_MEGABYTES = 16
const CACHE_MS = 2000
/** The quota changes only when a member restarts. */
const QUOTA_MS = 30_000
const COMPACT_SHARE = 0.6
/** A value needs consecutive pages, so the file can grow although up to this multiple of the live size is allocated. */
const FRAGMENTATION = 1.25

export class SpaceReader {
  readonly #endpoints: string[]
  readonly #tls: Tls | undefined
  /** The last known quota of each endpoint is kept, so that one slow answer does not reset an alert. */
  readonly #quotas = new Map<string, number>()
  #quotasUntil = 0
  /** The revision at the previous reading, if etcd was above COMPACT_SHARE then. */
  #compactable: number | undefined
  #cached: { until: number; space: Promise<EtcdSpace | undefined> } | undefined

  constructor(endpoints: string[], tls: Tls | undefined) {
    this.#endpoints = endpoints
    this.#tls = tls
  }

  /** `members` has one client per endpoint. The promise never rejects. */
  read(members: Etcd3[]): Promise<EtcdSpace | undefined> {
    const now = performance.now()
    if (!this.#cached || now > this.#cached.until)
      this.#cached = { until: now + CACHE_MS, space: this.#readAll(members) }
    return this.#cached.space
  }

  async #readAll(members: Etcd3[]): Promise<EtcdSpace | undefined> {
    const results = await Promise.allSettled(members.map((member, i) => this.#readMember(member, this.#endpoints[i]!)))
    const spaces = results.flatMap(result => (result.status === 'fulfilled' ? result.value : []))
    const [fullest] = spaces.toSorted((a, b) => usedShare(b) - usedShare(a) || b.sizeBytes - a.sizeBytes)
    if (!fullest) return undefined
    if (performance.now() > this.#quotasUntil) this.#quotasUntil = performance.now() + QUOTA_MS
    const { member, revision, ...sizes } = fullest
    const space = { ...sizes, isFull: spaces.some(({ isFull }) => isFull) }
    const isCrowded = !space.isFull && liveShare(space) > COMPACT_SHARE
    // Deleted keys take space until a compaction, and etcd's own one may wait for writes that are being refused.
    // A failure means that another process was faster, or else the next reading tries again.
    if (isCrowded && this.#compactable) member.kv.compact({ revision: this.#compactable }).catch(() => {})
    this.#compactable = isCrowded ? revision : undefined
    return space
  }

  async #readMember(member: Etcd3, endpoint: string): Promise<EtcdSpace & { member: Etcd3; revision: number }> {
    const isQuotaDue = performance.now() > this.#quotasUntil || !this.#quotas.has(endpoint)
    const [{ dbSize, dbSizeInUse, errors, header }, quota] = await Promise.all([
      member.maintenance.status({ deadline: Date.now() + TIMEOUT_MS }),
      // Not every etcd serves its metrics here. The quota is unknown then.
      isQuotaDue ? readQuota(endpoint, this.#tls).catch(() => undefined) : undefined,
    ])
    if (quota !== undefined) this.#quotas.set(endpoint, quota)
    const isFull = errors.some(error => error.includes('NOSPACE'))
    const usedBytes = Math.min(Number(dbSize), Math.round(Number(dbSizeInUse) * FRAGMENTATION))
    const sizes = { sizeBytes: Number(dbSize), usedBytes, quotaBytes: this.#quotas.get(endpoint) }
    return { ...sizes, isFull, member, revision: Number(header.revision) }
  }
}

/** Returns the used fraction of the quota, or 0 if the quota is unknown. */
function usedShare({ sizeBytes, quotaBytes }: EtcdSpace): number {
  return quotaBytes ? sizeBytes / quotaBytes : 0
}

/** Works like `usedShare`, but counts reusable pages as free. */
export function liveShare({ sizeBytes, usedBytes = sizeBytes, quotaBytes }: EtcdSpace): number {
  return quotaBytes ? usedBytes / quotaBytes : 0
}

/** The status message of the etcd3 client has no quota, so it is read from the member's metrics. */
async function readQuota(endpoint: string, tls: Tls | undefined): Promise<number | undefined> {
  const text = await getText(new URL('/metrics', endpoint).href, {
    ca: tls?.ca,
    cert: tls?.certificate,
    key: tls?.key,
    timeoutMs: TIMEOUT_MS,
    maxMegabytes: MAX_METRICS_MEGABYTES,
  })
  const quota = Number(/^etcd_server_quota_backend_bytes (\S+)$/m.exec(text)?.[1])
  return quota > 0 ? quota : undefined
}
