/**
 * Runs the JetStream adapter in three processes that append steadily, while the disk of one NATS server is slow for a
 * minute. The seed chooses the server, its delay, the first leaders of the streams, and a process that crashes meanwhile.
 */

import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { type Clock, sleep } from '../../../server/base/clock.ts'
import { HOLD_MS } from '../../../server/base/load/outliers.ts'
import { chainHash } from '../../../server/ports/log/chain.ts'
import { JetStreamLogStore } from '../../../server/ports/log/jetstream/jetstream.ts'
import { LogLost, LogUnavailable, PositionConflict } from '../../../server/ports/log/log.ts'
import { VirtualTime } from '../environment/time.ts'
import { Ledger } from './ledger.ts'
import { SimNats } from './nats.ts'
import { processClock } from './process.ts'
import { SERVERS, ServedConnection, SimServers } from './servers.ts'

const PROCESSES = 3
const LOGS = 9
const FAULT = { from: 10_000, until: 70_000 }
/** From `afterMs` on, this share of the appends of each `windowMs` takes at most `appendMs`. */
const TARGET = { afterMs: 15_000, windowMs: 5000, share: 0.95, appendMs: 400 }
const PAUSE_MS = 100

/** `recoveryMs` is the time from the start of the fault to the end of the last slow append. */
export type SlowDiskOutcome = { stepDowns: number; recoveryMs: number }

/** It must be called from a macrotask. Errors: a check has failed. */
export function runSlowDisk(seed: number, isWatched = true): SlowDiskOutcome {
  return new Run(seed, isWatched).run()
}

class Run {
  readonly #time = new VirtualTime()
  readonly #random: Random
  readonly #nats: SimNats
  readonly #servers: SimServers
  readonly #isWatched: boolean
  readonly #ledgers = Array.from({ length: LOGS }, (_, i) => new Ledger(`log${i}`, PROCESSES))
  readonly #stores: (JetStreamLogStore | undefined)[] = []
  readonly #lives: number[] = Array(PROCESSES).fill(0)
  /** The time at which each append was due, and its duration. */
  readonly #appends: { at: number; ms: number }[] = []
  readonly #everMarked = new Set<string>()
  #failure: Error | undefined
  #ids = 0

  constructor(seed: number, isWatched: boolean) {
    this.#random = randomOf(seed, 0)
    this.#nats = new SimNats(this.#time, randomOf(seed, 1))
    this.#servers = new SimServers(this.#nats)
    this.#isWatched = isWatched
  }

  run(): SlowDiskOutcome {
    const random = this.#random
    const { syncMs, stepDowns } = this.#servers
    for (const process of this.#lives.keys()) this.#restart(process)
    this.#until(FAULT.from)
    const slow = this.#servers.leaderOf(this.#streamOf(random.pick(this.#ledgers)))
    syncMs.set(slow, random.pick([450, 800, 1500]))
    if (random.chance(0.5)) this.#time.after(random.below(30_000), () => this.#restart(random.below(PROCESSES)))
    this.#until(FAULT.until)
    this.#checkTarget()
    if (this.#marks().some(marks => marks.join() !== slow)) throw new Error(`${slow} is not marked in every process`)
    syncMs.clear()
    this.#until(FAULT.until + HOLD_MS.first + 10_000)
    if (this.#marks().flat().length > 0) throw new Error(`${slow} is still marked`)
    if (this.#everMarked.size > 1) throw new Error(`${[...this.#everMarked]} were marked, but only ${slow} was slow`)
    if (stepDowns.length > 2 * this.#nats.streams.size) throw new Error(`${stepDowns.length} leaders have stepped down`)
    for (const { name, applied, end } of this.#ledgers)
      if (applied.some(position => position < end - 20)) throw new Error(`${name}: ${applied} of ${end}`)
    const { at = FAULT.from, ms = 0 } = this.#appends.findLast(({ ms }) => ms > TARGET.appendMs) ?? {}
    return { stepDowns: stepDowns.length, recoveryMs: at + ms - FAULT.from }
  }

  #until(end: number): void {
    while (this.#time.now < end) {
      this.#time.run(() => this.#failure !== undefined, Math.min(end, this.#time.now + 500))
      if (this.#failure) throw this.#failure
      for (const name of this.#marks().flat()) this.#everMarked.add(name)
    }
  }

  #marks(): string[][] {
    return this.#stores.map(store => Object.values(store?.impairedServers() ?? {}).flat())
  }

  #streamOf({ name }: Ledger): string {
    const streams = [...this.#nats.streams.values()].filter(({ shape }) => shape.stream.includes('-r3'))
    return streams.find(({ messages }) => messages.some(({ subject }) => subject.endsWith(`.${name}`)))!.shape.stream
  }

  /** A log that stalls completes no appends, so the share refers to the appends that were due. */
  #checkTarget(): void {
    const due = (LOGS * TARGET.windowMs) / PAUSE_MS
    for (let from = FAULT.from + TARGET.afterMs; from + 2 * TARGET.windowMs <= FAULT.until; from += TARGET.windowMs) {
      const good = this.#appends.filter(
        ({ at, ms }) => at >= from && at < from + TARGET.windowMs && ms <= TARGET.appendMs,
      )
      if (good.length < TARGET.share * due)
        throw new Error(`${good.length} of ${due} appends were quick, ${from - FAULT.from} ms into the fault`)
    }
  }

  #restart(process: number): void {
    const life = ++this.#lives[process]!
    const isAlive = () => this.#lives[process] === life
    const clock = processClock(this.#time, isAlive)
    this.#stores[process] = undefined
    this.#live(process, clock, isAlive).catch(error => (this.#failure ??= error))
  }

  /** Each process leads a third of the logs, and follows the others. */
  async #live(process: number, clock: Clock, isAlive: () => boolean): Promise<void> {
    const connection = new ServedConnection(this.#nats, this.#servers, isAlive)
    const made = async (name: string) => this.#ledgers.find(ledger => ledger.name === name)!.isCreated
    const zoneFor = async (name: string) => `z${Number(name.at(-1)) % SERVERS.length}`
    const store = await JetStreamLogStore.on(connection, { prefix: 'p', replicas: 3, clock, made, zoneFor })
    if (this.#isWatched) connection.impaired = store.watchServers(connection, { uuid: () => String(++this.#ids) })
    this.#stores[process] = store
    const host = async (ledger: Ledger, number: number) => {
      for (;;)
        await this.#host(process, clock, store, ledger, number % PROCESSES === process).catch(error => {
          const isPassing = error instanceof LogUnavailable && !(error instanceof LogLost)
          if (!isPassing && !(error instanceof PositionConflict)) throw error
          return sleep(clock, PAUSE_MS)
        })
    }
    await Promise.all(this.#ledgers.map(host))
  }

  async #host(process: number, clock: Clock, store: JetStreamLogStore, ledger: Ledger, leads: boolean): Promise<never> {
    const applied = () => ledger.applied[process]!
    const log = await store.open(ledger.name, applied())
    ledger.isCreated = true
    for (;;) {
      while (applied() < log.end()) for (const entry of await log.read(applied(), 1e6)) ledger.apply(process, entry)
      if (!leads) {
        await log.wait(applied(), new AbortController().signal)
        continue
      }
      await sleep(clock, PAUSE_MS - (this.#time.now % PAUSE_MS))
      const [at, last] = [this.#time.now, applied()]
      const bytes = ledger.entryAfter(last, ++this.#ids, 40)
      await log.append(bytes, last, last > 0 ? chainHash(ledger.entryAt(last)) : undefined)
      ledger.apply(process, { position: last + 1, bytes })
      this.#appends.push({ at, ms: this.#time.now - at })
      log.trim(Math.min(...ledger.applied))
    }
  }
}
