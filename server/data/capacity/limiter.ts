/** Decides whether the reads or the writes of one table or global index are admitted. */
import type { Access, LimitCause } from '../model/throttling.ts'
import { type CapacityLedger, type Resource, WHOLE } from './ledger.ts'
import { type BucketSize, KEY_RANGE_LIMITS, type Limit } from './limits.ts'
import type { Round, SharedBucket } from './shared-bucket.ts'

export type LimiterRules = {
  id: string
  access: Access
  limit: Limit
  /** A limit that the table shares with the account's other tables. */
  account?: { id: string; limit: BucketSize }
}

type Buckets = { round: Round; resource: Resource; whole: SharedBucket; account: SharedBucket | undefined }

export class CapacityLimiter {
  readonly rules: LimiterRules
  readonly #ledger: CapacityLedger
  #buckets: Buckets | undefined

  constructor(ledger: CapacityLedger, rules: LimiterRules) {
    this.#ledger = ledger
    this.rules = rules
  }

  /**
   * Returns the limit that refuses a request, or undefined to admit it. `range` is its key range, if it has just one.
   * `units` is the expected cost, which counts as demand if the request is refused.
   */
  check(now: number, range: number | undefined, units: number): LimitCause | undefined {
    const { resource, whole, account } = this.#current()
    if (refuses(whole, now, units)) return this.rules.limit.cause
    if (range !== undefined && refuses(resource.buckets.get(range), now, units)) return 'key-range'
    return refuses(account, now, units) ? 'account-quota' : undefined
  }

  /** Negative units are a refund. */
  charge(range: number | undefined, units: number): void {
    if (units === 0) return
    const { resource, whole, account } = this.#current()
    whole.charge(units)
    account?.charge(units)
    if (range !== undefined) this.#chargeRange(resource, range, units)
  }

  #chargeRange(resource: Resource, range: number, units: number): void {
    const bucket = resource.buckets.get(range)
    if (bucket) {
      bucket.charge(units)
      return
    }
    const limit = KEY_RANGE_LIMITS[this.rules.access]
    const total = (resource.coolRanges.get(range) ?? 0) + units
    if (total < this.#ledger.busyRate(limit)) resource.coolRanges.set(range, total)
    else this.#ledger.bucket(resource, range, limit).charge(total)
  }

  #current(): Buckets {
    const ledger = this.#ledger
    if (this.#buckets?.round === ledger.round) return this.#buckets
    const { id, limit, account } = this.rules
    const resource = ledger.resource(id)
    this.#buckets = {
      round: ledger.round,
      resource,
      whole: ledger.bucket(resource, WHOLE, limit),
      account: account && ledger.bucket(ledger.resource(account.id), WHOLE, account.limit),
    }
    return this.#buckets
  }
}

function refuses(bucket: SharedBucket | undefined, now: number, units: number): boolean {
  if (bucket === undefined || bucket.hasCredit(now)) return false
  bucket.refuse(units)
  return true
}
