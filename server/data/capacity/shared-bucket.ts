/**
 * A token bucket that several processes draw from without asking each other. Each process keeps an estimate of the
 * common balance and spends from a local allowance. Once per round it subtracts what all have consumed and derives a new
 * allowance. An error in one round stays in the balance and is repaid in the next ones, so the long-term rate is exact.
 */
import type { BucketSize } from './limits.ts'

/** The part of the balance that is handed out per round. More would oscillate, because reports are a round old. */
const GAIN = 0.5
/** A burst is handed out more slowly, because overdrawing it by a tenth would block the table for half a minute. */
const BURST_GAIN = 0.25
/** A shared bucket holds this many extra seconds, because a round may see two reports of a process or none. */
const SLACK_SECONDS = 2
/** A process without recent demand still gets this share of the rate. */
const MIN_SHARE = 0.02
/** Per round, an estimate moves by this part of its distance to those of the other processes. */
const CONVERGENCE = 0.1
/** The weight of the latest round in smoothed rates. */
const SMOOTHING = 0.6
/** While the bucket is more than half full, all processes together may leave this part of it unreported. */
const UNREPORTED = 0.02
/** A smoothed rate below this counts as zero. */
const IDLE_RATE = 0.01

/** `demand` is the rate of admitted and refused units. `consumed` counts the units since the previous report. */
export type BucketReport = BucketSize & { demand: number; consumed: number; balance: number }

/** `members` counts all processes. While `isCutOff`, their reports do not arrive. */
export type Round = { now: number; members: number; isCutOff: boolean }

export class SharedBucket {
  size: BucketSize
  /** The smoothed rate that all processes consume. */
  throughput = 0
  #balance: number
  #tokens: number
  #share = 1
  #knowsSize = false
  #refilledAt: number
  #roundStart: number
  #consumed = 0
  #refused = 0
  #unreported = 0
  #demand = 0
  #peerDemand = 0
  #peerConsumed = 0
  #peerBalances: number[] = []

  /** `round` is the latest one. A new bucket is full unless another process reports its balance. */
  constructor(size: BucketSize, { now, members }: Round, balance = size.capacity) {
    this.size = size
    this.#balance = balance
    this.#tokens = members === 1 ? balance : this.#spendable() / members
    this.#refilledAt = now
    this.#roundStart = now
  }

  /** As in DynamoDB, any credit admits a request of any cost. Later requests wait until the debt is repaid. */
  hasCredit(now: number): boolean {
    const { rate, capacity } = this.size
    this.#tokens = Math.min(capacity, this.#tokens + (this.#share * rate * (now - this.#refilledAt)) / 1000)
    this.#refilledAt = now
    return this.#tokens > 0
  }

  /** Negative units are a refund. */
  charge(units: number): void {
    this.#tokens -= units
    this.#consumed += units
  }

  refuse(units: number): void {
    this.#refused += units
  }

  /** Sets the size from the table's settings. In this round it overrides reports, which may predate a change. */
  resize(size: BucketSize): void {
    this.size = size
    this.#knowsSize = true
  }

  receive({ rate, capacity, consumed, balance }: BucketReport): void {
    if (!this.#knowsSize) this.size = { rate, capacity }
    this.#peerConsumed += consumed
    this.#peerBalances.push(balance)
  }

  /** Ends a round. `peerDemand` is the sum of the other processes' latest demands. */
  settle(round: Round, peerDemand: number): void {
    const seconds = (round.now - this.#roundStart) / 1000
    if (seconds <= 0) return
    this.hasCredit(round.now)
    if (round.isCutOff) this.#peerConsumed = Math.min(peerDemand, (1 - this.#share) * this.size.rate) * seconds
    this.#demand = smooth(this.#demand, (this.#consumed + this.#refused) / seconds)
    this.throughput = smooth(this.throughput, (this.#consumed + this.#peerConsumed) / seconds)
    this.#peerDemand = peerDemand
    if (round.members === 1) {
      this.#balance = this.#tokens
      this.#share = 1
    } else {
      this.#updateBalance(seconds)
      this.#allot(round.members)
      this.#unreported += this.#consumed
    }
    this.#roundStart = round.now
    this.#consumed = this.#refused = this.#peerConsumed = 0
    this.#peerBalances = []
    this.#knowsSize = false
  }

  /** Tells whether the bucket is full and the demand of all processes is at most `rate`. */
  isIdle(rate = 0): boolean {
    return this.#balance >= this.size.capacity && this.#demand + this.#peerDemand <= rate
  }

  /** Returns how much the other processes need a report. Below 1 they can do without. */
  urgency(members: number): number {
    const { capacity } = this.size
    const isLow = this.#demand > 0 && this.#balance < capacity / 2
    return (Math.abs(this.#unreported) * members) / (UNREPORTED * Math.max(capacity, 1)) + (isLow ? 1 : 0)
  }

  takeReport(): BucketReport {
    const { rate, capacity } = this.size
    const consumed = this.#unreported
    this.#unreported = 0
    return { rate, capacity, demand: this.#demand, consumed, balance: this.#balance }
  }

  #updateBalance(seconds: number): void {
    const { rate, capacity } = this.size
    const slack = SLACK_SECONDS * rate
    let balance = this.#balance + rate * seconds - this.#consumed - this.#peerConsumed
    if (this.#peerBalances.length > 0) {
      const mean = this.#peerBalances.reduce((sum, each) => sum + each) / this.#peerBalances.length
      // A process that has missed reports, or has just started, must not spend a burst that is already used up.
      balance = Math.min(balance, Math.max(...this.#peerBalances) + rate * seconds + slack)
      balance += CONVERGENCE * Math.max(-rate, Math.min(rate, mean - balance))
    }
    this.#balance = Math.min(balance, capacity + slack)
  }

  /**
   * A process may use the rate that the others leave, and at least its proportion of the demand. While the bucket
   * is full, each may use the whole rate, so that traffic can move between processes without being throttled.
   */
  #allot(members: number): void {
    const total = this.#demand + this.#peerDemand
    const proportion = total > 0 ? this.#demand / total : 1 / members
    const { rate, capacity } = this.size
    const left = this.#balance >= capacity + rate ? 1 : 1 - this.#peerDemand / Math.max(rate, IDLE_RATE)
    this.#share = Math.max(proportion, left, MIN_SHARE)
    this.#tokens = (this.#spendable() * (proportion + 1 / members)) / 2
  }

  /** Returns the part of the balance that all processes together may spend, or must repay, in one round. */
  #spendable(): number {
    const burst = Math.max(0, this.#balance - SLACK_SECONDS * this.size.rate)
    return (this.#balance - burst) * GAIN + burst * BURST_GAIN
  }
}

function smooth(previous: number, latest: number): number {
  const rate = previous + SMOOTHING * (latest - previous)
  return rate < IDLE_RATE ? 0 : rate
}
