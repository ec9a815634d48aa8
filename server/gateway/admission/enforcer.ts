/** Holds the limiters of all tables in this process, and raises the warm throughput of busy on-demand tables. */
import type { Random } from '../../base/random.ts'
import type { Tables } from '../../cluster/state/database.ts'
import type { CapacityLimiter } from '../../data/capacity/limiter.ts'
import { DEFAULT_BURST_SECONDS, earnedThroughput, type Peak, trackPeak } from '../../data/capacity/limits.ts'
import { accountOf } from '../../data/model/account.ts'
import type { GlobalIndexRecord, TableRecord } from '../../data/model/table.ts'
import type { Access } from '../../data/model/throttling.ts'
import { Exchange, type ExchangeDeps } from './exchange.ts'
import type { AccountQuotas } from './quotas.ts'
import { TableLimiters } from './table-limiters.ts'

export type EnforcerDeps = ExchangeDeps & {
  random: Random
  quotas: Pick<AccountQuotas, 'of'>
  tablesOf(account: string): Pick<Tables, 'find' | 'change'>
}

type Subject = TableRecord | GlobalIndexRecord

/** `peaks` has the peaks that have not raised the warm throughput yet, by limiter. */
type Active = { limiters: TableLimiters; peaks: Map<string, Peak>; isRaising: boolean }

export class Enforcer {
  readonly #deps: EnforcerDeps
  readonly #burstSeconds: number
  readonly #exchange: Exchange
  /** The tables with recent requests or a pending peak, by id. */
  readonly #active = new Map<string, Active>()

  constructor(deps: EnforcerDeps, burstSeconds = DEFAULT_BURST_SECONDS) {
    this.#deps = deps
    this.#burstSeconds = burstSeconds
    this.#exchange = new Exchange(deps, deps.random.uuid(), () => this.#afterRound())
  }

  start(): Promise<void> {
    return this.#exchange.start()
  }

  stop(): void {
    this.#exchange.stop()
  }

  limitersOf(table: TableRecord): TableLimiters {
    const quotas = this.#deps.quotas.of(accountOf(table))
    const active = this.#active.get(table.id)
    if (active?.limiters.table === table && active.limiters.quotas === quotas) return active.limiters
    const limiters = new TableLimiters(this.#exchange.ledger, table, quotas, this.#burstSeconds)
    if (active) active.limiters = limiters
    else this.#active.set(table.id, { limiters, peaks: new Map(), isRaising: false })
    return limiters
  }

  #afterRound(): void {
    for (const [id, active] of this.#active) {
      const known = active.limiters.table
      const table = this.#deps.tablesOf(accountOf(known)).find(known.name)
      const grows = table?.id === id && table.billingMode === 'PAY_PER_REQUEST'
      if (grows) this.#trackPeaks(active, this.limitersOf(table))
      if (!grows || active.peaks.size === 0) this.#active.delete(id)
    }
  }

  #trackPeaks(active: Active, limiters: TableLimiters): void {
    const previous = active.peaks
    active.peaks = new Map()
    const now = this.#deps.clock.monotonic()
    const track = (subject: Subject, { rules: { id, access } }: CapacityLimiter) => {
      const consumed = this.#exchange.ledger.throughput(id)
      const peak = trackPeak(previous.get(id), consumed, subject.warmThroughput[access], now)
      if (peak) active.peaks.set(id, peak)
      const earned = earnedThroughput(peak, now)
      if (earned !== undefined && !active.isRaising) void this.#raise(active, subject.id, access, earned)
    }
    for (const access of ['read', 'write'] as const) {
      track(limiters.table, limiters[access])
      for (const each of limiters.indexes.values()) track(each.index, each[access])
    }
  }

  async #raise(active: Active, id: string, access: Access, rate: number): Promise<void> {
    const { table } = active.limiters
    const raised = <S extends Subject>(subject: S): S => {
      if (subject.id !== id || subject.warmThroughput[access] >= rate) return subject
      return { ...subject, warmThroughput: { ...subject.warmThroughput, [access]: rate } }
    }
    active.isRaising = true
    try {
      await this.#deps
        .tablesOf(accountOf(table))
        .change(table.name, current => ({ ...raised(current), globalIndexes: current.globalIndexes.map(raised) }))
    } catch (error) {
      this.#deps.logger.warn({ err: error, table: table.name }, 'cannot raise the warm throughput; retrying')
    } finally {
      active.isRaising = false
    }
  }
}
