/** Advances virtual time on behalf of code that is written as a plain sequence of steps. */
import { BACKFILL_PAGES } from '../../server/engine/replica/backfill/backfill.ts'
import type { Ask } from '../helpers/stream-consumer.ts'
import type { CheckContext } from './checks/checks.ts'
import { isTrouble } from './clients.ts'
import { unmetRecoveryConditions } from './recovery-conditions.ts'
import { TABLE } from './requests.ts'
import type { Json, World } from './world.ts'

const BOOT_MS = 20_000
/** The time limit for the clients. */
export const WORK_MS = 15 * 60_000
/** The time limit for recovery after the faults have ended. */
export const RECOVERY_MS = 60_000

/** The checks retry requests, because short leases can expire on a slow network even without faults. */
const ATTEMPTS = 5
const AGAIN_MS = 300
/**
 * An interrupted transaction holds its locks until its appends end (up to 8 s) and its participants have asked for the
 * result.
 */
export const HELD_MS = 15_000

/** A time limit was exceeded. */
export class Stuck extends Error {
  override name = 'Stuck'
}

export class Driver implements CheckContext {
  readonly world: World

  constructor(world: World) {
    this.world = world
  }

  readonly ask = (operation: string, input: object): Json => this.settle(operation, this.#retrying(operation, input))

  readonly run = (what: string, work: (ask: Ask) => Promise<void>): void =>
    this.settle(what, work(this.#retrying.bind(this)))

  /** Polls a condition in virtual time. */
  readonly wait = (what: string, done: () => boolean, ms = RECOVERY_MS, pauseMs = 50): void => {
    const { time } = this.world
    for (const end = time.now + ms; !done(); ) {
      if (time.now > end) throw new Stuck(`not within ${ms / 1000} s: ${what}`)
      time.run(() => false, time.now + pauseMs)
    }
  }

  /** Waits until `problems` returns none. */
  waitForNo(what: string, problems: () => string[], pauseMs?: number, ms = RECOVERY_MS): void {
    try {
      this.wait(what, () => problems().length === 0, ms, pauseMs)
    } catch (error) {
      if (!(error instanceof Stuck)) throw error
      throw new Stuck(`${error.message}: ${problems().join('; ').slice(0, 2000)}`)
    }
  }

  settle<T>(what: string, promise: Promise<T>, ms = WORK_MS): T {
    const { time } = this.world
    let settled: { value?: T; error?: unknown } | undefined
    promise.then(
      value => (settled = { value }),
      error => (settled = { error }),
    )
    time.run(() => settled !== undefined, time.now + ms)
    if (!settled) throw new Stuck(`not within ${ms / 1000} s: ${what}`)
    if ('error' in settled) throw settled.error
    return settled.value as T
  }

  startCluster(): void {
    const { world } = this
    for (let i = 0; i < world.options.nodes; i++) world.startNode(`n${i}`)
    for (const { started } of world.nodes.values()) this.settle('a node starts', started, BOOT_MS)
    for (let i = 0; i < world.options.servers; i++) world.startServer(`s${i}`)
    for (const { started } of world.servers.values()) this.settle('a server starts', started, BOOT_MS)
  }

  createTable(input: object): void {
    this.ask('CreateTable', input)
    const isActive = () => this.ask('DescribeTable', { TableName: TABLE }).Table.TableStatus === 'ACTIVE'
    this.wait('the table is made', isActive, BOOT_MS)
  }

  /** `meanwhile` is called at every look. */
  awaitRecovery(meanwhile?: () => void): void {
    const problems = () => {
      meanwhile?.()
      return unmetRecoveryConditions(this.world)
    }
    // After a merge, one partition reads all items, with the pause that the script has put before each page.
    const { items = 0, pageMs = 0 } = this.world.options.build ?? {}
    this.waitForNo(
      'the cluster is well again',
      problems,
      undefined,
      RECOVERY_MS + Math.ceil(items / BACKFILL_PAGES) * pageMs,
    )
  }

  /** Sends a request and retries transient errors, as an SDK does. */
  async #retrying(operation: string, input: object): Promise<Json> {
    const { time } = this.world
    const begin = time.now
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.world.ask('s0', operation, input)
      } catch (error) {
        const isHeld = (error as Error).message.includes('TransactionConflict')
        const isOver = isHeld ? time.now > begin + HELD_MS : attempt >= ATTEMPTS
        // A batch reports the failure of its elements as the cause of an InternalServerError.
        const { cause } = error as Error
        const isTransient = isHeld || isTrouble(error as Error) || (cause instanceof Error && isTrouble(cause))
        if (isOver || !isTransient) throw error
        await new Promise<void>(resolve => time.after(AGAIN_MS, resolve))
      }
    }
  }
}
