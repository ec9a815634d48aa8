/**
 * Enforces capacity around items and transactions. A request pays its least possible cost when it is admitted, so that
 * simultaneous requests cannot all use the same credit, and pays the rest when its cost is known.
 */
import type { Clock } from '../../base/clock.ts'
import type {
  Items,
  RangePage,
  RangeTarget,
  TransactAction,
  Transactions,
  TransactToken,
} from '../../cluster/state/database.ts'
import type { CapacityLimiter } from '../../data/capacity/limiter.ts'
import { itemReadUnits, readUnits } from '../../data/capacity/units.ts'
import { HASH_SIZE } from '../../data/codec/hash.ts'
import { DynamoError } from '../../data/model/errors.ts'
import type { TableRecord } from '../../data/model/table.ts'
import { limitExceeded } from '../../data/model/throttling.ts'
import type { Image, Page, WriteCommand, WriteOutcome } from '../../engine/partition/command.ts'
import type { Enforcer } from './enforcer.ts'
import { leastUnits, rangeOfKey } from './table-limiters.ts'

export type MeteredDeps = { enforcer: Pick<Enforcer, 'limitersOf'>; clock: Clock }

/** A transaction doubles the units of tables, but not those of indexes. */
const TRANSACTION_FACTOR = 2

/** The units that a request has paid in advance. */
class Deposit {
  readonly #limiter: CapacityLimiter
  readonly #range: number | undefined
  readonly #units: number

  constructor(limiter: CapacityLimiter, range: number | undefined, units: number) {
    this.#limiter = limiter
    this.#range = range
    this.#units = units
    limiter.charge(range, units)
  }

  settle(cost: number): void {
    this.#limiter.charge(this.#range, cost - this.#units)
  }

  /** Writes that fail on their item, and cancelled transactions, cost units. Other failures are free. */
  settleFailure(error: unknown): void {
    if (!(error instanceof DynamoError)) this.settle(0)
    else if (error.code !== 'TransactionCanceledException') this.settle(error.consumed ?? 0)
  }

  settleAfter<T>(work: Promise<T>, costOf: (result: T) => number): Promise<T> {
    return work.then(
      result => {
        this.settle(costOf(result))
        return result
      },
      error => {
        this.settleFailure(error)
        throw error
      },
    )
  }
}

export class MeteredItems implements Items {
  readonly #deps: MeteredDeps
  readonly #items: Items

  constructor(deps: MeteredDeps, items: Items) {
    this.#deps = deps
    this.#items = items
  }

  get(table: TableRecord, key: Buffer, consistent: boolean, continues?: boolean): Promise<Image | undefined> {
    const limiter = this.#deps.enforcer.limitersOf(table).read
    const range = rangeOfKey(key)
    const least = readUnits(0, consistent)
    const cause = !continues && limiter.check(this.#deps.clock.monotonic(), range, least)
    if (cause) return Promise.reject(limitExceeded(cause, 'read', table))
    const reading = this.#items.get(table, key, consistent)
    return new Deposit(limiter, range, least).settleAfter(reading, image => itemReadUnits(table, image, consistent))
  }

  write(table: TableRecord, command: WriteCommand): Promise<WriteOutcome> {
    const limiters = this.#deps.enforcer.limitersOf(table)
    const least = leastUnits(command)
    const refusal = limiters.writeRefusal(this.#deps.clock.monotonic(), command, least)
    if (refusal) return Promise.reject(refusal)
    const writing = this.#items.write(table, command)
    return new Deposit(limiters.write, rangeOfKey(command.key), least).settleAfter(writing, ({ units }) => {
      limiters.chargeIndexes(command, units)
      return units.table
    })
  }

  range(
    table: TableRecord,
    target: RangeTarget,
    request: RangePage,
    consistent: boolean,
    continues?: boolean,
  ): Promise<Page> {
    const limiters = this.#deps.enforcer.limitersOf(table)
    const index = target && 'globalIndex' in target ? target.globalIndex : undefined
    const limiter = ((index && limiters.indexes.get(index.name)) ?? limiters).read
    // The range of a Query begins with a whole partition key. A Scan moves through many key ranges.
    const range = request.from.length > HASH_SIZE ? rangeOfKey(request.from) : undefined
    const least = readUnits(0, consistent)
    const cause = !continues && limiter.check(this.#deps.clock.monotonic(), range, least)
    if (cause) return Promise.reject(limitExceeded(cause, 'read', table, index?.id))
    const reading = this.#items.range(table, target, request, consistent)
    return new Deposit(limiter, range, least).settleAfter(reading, page => readUnits(page.bytes, consistent))
  }

  /** Vector indexes have no capacity units. */
  search(...parameters: Parameters<Items['search']>): ReturnType<Items['search']> {
    return this.#items.search(...parameters)
  }

  together<T>(start: () => T): T {
    return this.#items.together(start)
  }
}

/** All parts are checked before any is charged, so a transaction is admitted or refused as a whole. */
export class MeteredTransactions implements Transactions {
  readonly #deps: MeteredDeps
  readonly #transactions: Transactions

  constructor(deps: MeteredDeps, transactions: Transactions) {
    this.#deps = deps
    this.#transactions = transactions
  }

  async write(actions: TransactAction[], token?: TransactToken): ReturnType<Transactions['write']> {
    const { enforcer, clock } = this.#deps
    const parts = actions.map(({ table, command }) => {
      const limiters = enforcer.limitersOf(table)
      const least = leastUnits(command) * TRANSACTION_FACTOR
      const refusal = limiters.writeRefusal(clock.monotonic(), command, least)
      if (refusal) throw refusal
      return { limiters, command, least, range: rangeOfKey(command.key) }
    })
    const deposits = parts.map(({ limiters, range, least }) => new Deposit(limiters.write, range, least))
    const result = await settlingFailure(deposits, this.#transactions.write(actions, token))
    for (const [i, { limiters, command, range }] of parts.entries()) {
      const { units } = result.outcomes[i]!
      const cost = units.table * TRANSACTION_FACTOR
      deposits[i]!.settle(result.replayed ? 0 : cost)
      if (result.replayed) limiters.read.charge(range, cost)
      else limiters.chargeIndexes(command, units)
    }
    return result
  }

  async read(gets: { table: TableRecord; key: Buffer }[]): Promise<(Image | undefined)[]> {
    const { enforcer, clock } = this.#deps
    const parts = gets.map(({ table, key }) => {
      const part = { limiter: enforcer.limitersOf(table).read, range: rangeOfKey(key) }
      const cause = part.limiter.check(clock.monotonic(), part.range, TRANSACTION_FACTOR)
      if (cause) throw limitExceeded(cause, 'read', table)
      return part
    })
    const deposits = parts.map(({ limiter, range }) => new Deposit(limiter, range, TRANSACTION_FACTOR))
    const images = await settlingFailure(deposits, this.#transactions.read(gets))
    for (const [i, image] of images.entries())
      deposits[i]!.settle(itemReadUnits(gets[i]!.table, image, true) * TRANSACTION_FACTOR)
    return images
  }
}

function settlingFailure<T>(deposits: Deposit[], work: Promise<T>): Promise<T> {
  return work.catch(error => {
    for (const deposit of deposits) deposit.settleFailure(error)
    throw error
  })
}
