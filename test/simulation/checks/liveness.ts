/**
 * Checks that all keys are served soon after the faults have ended, although transactions continue and partitions are
 * merged. A cluster that recovers only when its clients pause would pass all other checks.
 */
import type { Random } from '../../../scripts/harness/random.ts'
import { DynamoError } from '../../../server/data/model/errors.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { isTrouble } from '../clients.ts'
import { type Driver, HELD_MS, Stuck } from '../driver.ts'
import { cutsOf } from '../faults.ts'
import { keyOf, TABLE } from '../requests.ts'
import type { World } from '../world.ts'

/** The longest time for which a key may go unserved: after faults, and when a healthy cluster splits or merges. */
const BOUND_MS = { recovering: 2 * HELD_MS, resharding: 8000 }
/** Transactions begin at this interval, whether or not earlier ones have ended. */
const TRANSACTION_MS = 40
const KEYS_PER_TRANSACTION = 4
/** The keys are many, because a conflict would end a transaction early. */
const TRANSACTION_KEYS = 1000
const PROBED_KEYS = 8
const PROBE_MS = 400

/** Call it when the faults have just ended. It returns when the cluster has recovered and the workload has stopped. */
export function checkLiveness(driver: Driver): void {
  const { world } = driver
  const workload = new Workload(world)
  const recover = (what: string, boundMs: number) => {
    driver.awaitRecovery(() => workload.assertServed(what, boundMs))
    const recoveredAt = world.time.now
    driver.wait(`all keys are served ${what}`, () => workload.assertServed(what, boundMs) > recoveredAt)
  }
  recover('after the faults', BOUND_MS.recovering)
  for (const kind of ['split', 'merge'] as const) {
    const choice = workload.choices.below(1000)
    // This merge has no deadline, because giving it up would hide that it cannot finish.
    const choose = (table: TableRecord) => cutsOf({ ...table, globalIndexes: [] }, kind, choice)
    driver.settle(`a ${kind} begins`, world.reshard(TABLE, choose))
    recover(`during a ${kind}`, BOUND_MS.resharding)
  }
  driver.settle('the workload ends', workload.stop())
}

class Workload {
  readonly choices: Random
  readonly #world: World
  /** The time of the last successful write of each probed key. */
  readonly #servedAt = new Map<string, number>()
  readonly #requests: Promise<unknown>[] = []
  #isStopped = false

  constructor(world: World) {
    this.#world = world
    this.choices = world.random(6)
    this.#transact()
    for (let i = 0; i < PROBED_KEYS; i++) this.#requests.push(this.#probe(`probe${i}`))
  }

  /** Returns the time since which all keys have been served. Errors: Stuck. */
  assertServed(what: string, boundMs: number): number {
    for (const [key, at] of this.#servedAt)
      if (this.#world.time.now - at > boundMs) throw new Stuck(`${key} is not served for ${boundMs / 1000} s ${what}`)
    return Math.min(...this.#servedAt.values())
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#requests)
  }

  #transact(): void {
    if (this.#isStopped) return
    const keys = new Set(Array.from({ length: KEYS_PER_TRANSACTION }, () => this.choices.below(TRANSACTION_KEYS)))
    const TransactItems = [...keys].map(key => ({ Delete: { TableName: TABLE, Key: keyOf(`locked${key}`) } }))
    this.#requests.push(this.#succeeds('TransactWriteItems', { TransactItems }))
    this.#world.time.after(TRANSACTION_MS, () => this.#transact())
  }

  async #probe(key: string): Promise<void> {
    const { time } = this.#world
    this.#servedAt.set(key, time.now)
    while (!this.#isStopped) {
      const Item = { ...keyOf(key), at: { N: String(Math.round(time.now)) } }
      if (await this.#succeeds('PutItem', { TableName: TABLE, Item })) this.#servedAt.set(key, time.now)
      await new Promise<void>(resolve => time.after(PROBE_MS, resolve))
    }
  }

  async #succeeds(operation: string, input: object): Promise<boolean> {
    const world = this.#world
    try {
      await world.ask(`s${this.choices.below(world.options.servers)}`, operation, input)
      return true
    } catch (error) {
      if (!(error instanceof DynamoError) && !isTrouble(error as Error))
        world.defects.push(`${operation} failed: ${(error as Error).stack}`)
      return false
    }
  }
}
