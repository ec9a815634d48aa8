/** Runs a script: starts the cluster, runs clients and faults, ends the faults, and runs the checks. */

import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { FORMAT } from '../../server/engine/store/format.ts'
import { randomOf } from '../campaigns/random.ts'
import { type CheckContext, checkAll } from './checks/checks.ts'
import { checkConsumers } from './checks/consumers.ts'
import { Clients, isTrouble } from './clients.ts'
import { Consumers } from './consumers.ts'
import { type Coverage, met } from './coverage.ts'
import { strike } from './disaster.ts'
import { seedKeys, watchNonces } from './encryption.ts'
import { inject } from './faults.ts'
import { History } from './history.ts'
import { unmetRecoveryConditions } from './recovery-conditions.ts'
import * as requests from './requests.ts'
import { ACCOUNTS, BALANCE, type Script, type Setup, type Step } from './script.ts'
import { type Json, World } from './world.ts'

export type RunOptions = {
  /** Keeps the trace as text. */
  keeps?: boolean
  /** Prints the processes' logs. */
  loud?: boolean
  coverage?: Coverage
}

export type RunResult = {
  /** The failed checks. */
  failures: string[]
  /** The hash of all events. */
  hash: string
  events: number
  /** Simulated milliseconds. */
  time: number
  counts: Map<string, number>
  lines: string[]
}

const BOOT_MS = 20_000
/** The time limit for the clients. */
const WORK_MS = 15 * 60_000
/** The time limit for recovery after the faults have ended. */
const RECOVERY_MS = 60_000

/** The checks retry requests, because short leases can expire on a slow network even without faults. */
const ATTEMPTS = 5
const AGAIN_MS = 300
/**
 * An interrupted transaction holds its locks until its appends end (up to 8 s) and its participants have asked for the
 * result.
 */
const HELD_MS = 15_000

/** A time limit was exceeded. */
class Stuck extends Error {
  override name = 'Stuck'
}

/** To be called from a task of the event loop, see `VirtualTime.run`. */
export function run(script: Script, options: RunOptions = {}): RunResult {
  const { seed, setup } = script
  const folder = mkdtempSync(join(process.platform === 'linux' ? '/dev/shm' : tmpdir(), 'tavola-simulation-'))
  const unseedKeys = seedKeys(randomOf(seed, 4))
  const world = new World({ ...worldOptions(setup), seed, loud: options.loud }, folder)
  world.trace.keeps = options.keeps ?? false
  const history = new History()
  const failures: string[] = []
  const rejected = (error: unknown) =>
    failures.push(`a promise was rejected, and nobody heard: ${(error as Error)?.stack ?? error}`)
  const stopWatching = watchNonces(world.defects)
  process.on('unhandledRejection', rejected)
  try {
    new Run(world, history, script, options.coverage).whole()
  } catch (error) {
    failures.push(error instanceof Stuck ? error.message : ((error as Error).stack ?? String(error)))
  } finally {
    world.close()
    stopWatching()
    unseedKeys()
    process.off('unhandledRejection', rejected)
  }
  failures.push(...history.complaints, ...world.defects)
  const { hash, lines } = world.trace
  const { events, now } = world.time
  return { failures, hash: hash.toString(16).padStart(8, '0'), events, time: now, counts: history.counts, lines }
}

/** Like `run`, but can be called from a promise. */
export function runSoon(script: Script, options?: RunOptions): Promise<RunResult> {
  return new Promise(resolve => setImmediate(() => resolve(run(script, options))))
}

function worldOptions({ graceMs, ...setup }: Setup) {
  return { ...setup, sweepMs: 500, grace: { ms: graceMs, bytes: 4 * 1024 ** 3, roundMs: 300 } }
}

class Run {
  readonly #world: World
  readonly #history: History
  readonly #script: Script
  readonly #coverage: Coverage | undefined
  #isOver = false
  /** The start of the clients' work, from which fault times are counted. */
  #begin = 0

  constructor(world: World, history: History, script: Script, coverage: Coverage | undefined) {
    this.#world = world
    this.#history = history
    this.#script = script
    this.#coverage = coverage
  }

  whole(): void {
    this.#boot()
    const { setup } = this.#script
    const consumers = setup.consumers && new Consumers(this.#world, setup.consumers)
    const consuming = consumers?.run()
    this.#work()
    this.#recover()
    consumers?.stop()
    if (consuming) this.#wait('the consumers stop', consuming, WORK_MS)
    const looking: CheckContext = {
      ask: (operation, input) => this.#ask(operation, input),
      wait: (what, done) => this.#until(what, done, RECOVERY_MS),
      run: (what, work) => this.#wait(what, work(this.#retrying.bind(this)), WORK_MS),
    }
    checkAll(this.#world, this.#history, setup, looking)
    checkConsumers(looking, setup, consumers)
  }

  #boot(): void {
    const { nodes, servers, timeToLive } = this.#script.setup
    for (let i = 0; i < nodes; i++) this.#world.startNode(`n${i}`)
    for (const { started } of this.#world.nodes.values()) this.#wait('a node starts', started, BOOT_MS)
    for (let i = 0; i < servers; i++) this.#world.startServer(`s${i}`)
    for (const { started } of this.#world.servers.values()) this.#wait('a server starts', started, BOOT_MS)
    this.#request(requests.createTable(this.#script.setup))
    this.#until('the table is made', () => this.#isActive(), BOOT_MS)
    if (timeToLive) this.#request(requests.timeToLive())
    for (const name of ACCOUNTS) this.#request(requests.account(name, BALANCE))
  }

  /** Forces a checkpoint, as heavy writing would. */
  #checkpoint(): void {
    const { checkpointMs } = this.#script.setup
    if (checkpointMs === 0 || this.#isOver) return
    this.#world.checkpoint('all')
    this.#world.time.after(checkpointMs, () => this.#checkpoint())
  }

  #work(): void {
    this.#begin = this.#world.time.now
    this.#checkpoint()
    const { steps, faults } = this.#script
    const { time, trace } = this.#world
    const clients = new Clients(this.#world, this.#history)
    const byClient = Map.groupBy(steps, ({ client }: Step) => client)
    for (const at of this.#script.setup.encryption?.newKeysAt ?? []) time.after(at, () => this.#world.keys!.add())
    const { convertsAt } = this.#script.setup
    if (convertsAt !== undefined) time.after(convertsAt, () => (this.#world.format = FORMAT))
    for (const fault of faults)
      time.after(fault.at, () => {
        trace.note(`fault: ${JSON.stringify(fault)}`)
        if (this.#coverage) met(this.#coverage, this.#world, fault)
        inject(this.#world, fault, (ms, task) => void time.after(ms, task))
      })
    const { disaster } = this.#script.setup
    const recovered = disaster && strike(this.#world, disaster)
    this.#wait('the clients are done', Promise.all([...byClient.values()].map(list => clients.run(list))), WORK_MS)
    if (recovered) this.#wait('the recovery is complete', recovered, 3 * RECOVERY_MS)
  }

  /** Ends all faults and waits for the cluster to recover. */
  #recover(): void {
    const { nodes, servers } = this.#script.setup
    const world = this.#world
    this.#isOver = true
    const last = Math.max(
      0,
      ...(this.#script.setup.encryption?.newKeysAt ?? []),
      ...this.#script.faults.map(({ at, ms }) => at + ms),
    )
    world.time.run(() => false, Math.max(world.time.now, this.#begin + last))
    world.network.heal()
    world.network.pace = world.options.pace
    world.metadata.slackMs = 20
    world.logs.trouble = () => undefined
    world.logs.detours.clear()
    for (let i = 0; i < nodes; i++) {
      world.disk(`n${i}`).isFull = false
      world.process(`n${i}`)?.thaw()
      world.startNode(`n${i}`)
      world.drain(`n${i}`, false)
      // Items expire by their leader's clock.
      world.process(`n${i}`)!.skew = 0
    }
    for (let i = 0; i < servers; i++) {
      world.process(`s${i}`)?.thaw()
      world.startServer(`s${i}`)
    }
    // Only a new leader notices that a log has lost entries.
    if (this.#script.faults.some(({ kind }) => kind === 'log loses its end')) {
      for (let i = 0; i < nodes; i++) world.doomLease(`n${i}`)
      world.time.run(() => false, world.time.now + 2 * this.#script.setup.leaseMs)
    }
    try {
      this.#until('the cluster is well again', () => unmetRecoveryConditions(world).length === 0, RECOVERY_MS)
    } catch (error) {
      throw new Error(`${(error as Error).message}: ${unmetRecoveryConditions(world).join('; ').slice(0, 2000)}`)
    }
  }

  #isActive(): boolean {
    return this.#ask('DescribeTable', { TableName: requests.TABLE }).Table.TableStatus === 'ACTIVE'
  }

  #request({ operation, input }: requests.ApiRequest): Json {
    return this.#ask(operation, input)
  }

  #ask(operation: string, input: object): Json {
    return this.#wait(operation, this.#retrying(operation, input), WORK_MS)
  }

  /** Sends a request and retries transient errors, as an SDK does. */
  async #retrying(operation: string, input: object): Promise<Json> {
    const { time } = this.#world
    const begin = time.now
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#world.ask('s0', operation, input)
      } catch (error) {
        const isHeld = (error as Error).message.includes('TransactionConflict')
        const isOver = isHeld ? time.now > begin + HELD_MS : attempt >= ATTEMPTS
        if (isOver || !(isHeld || isTrouble(error as Error))) throw error
        await new Promise<void>(resolve => time.after(AGAIN_MS, resolve))
      }
    }
  }

  #wait<T>(what: string, promise: Promise<T>, ms: number): T {
    let settled: { value?: T; error?: unknown } | undefined
    promise.then(
      value => (settled = { value }),
      error => (settled = { error }),
    )
    this.#world.time.run(() => settled !== undefined, this.#world.time.now + ms)
    if (!settled) throw new Stuck(`not within ${ms / 1000} s: ${what}`)
    if ('error' in settled) throw settled.error
    return settled.value as T
  }

  /** Polls a condition in virtual time. */
  #until(what: string, done: () => boolean, ms: number): void {
    const { time } = this.#world
    for (const end = time.now + ms; !done(); ) {
      if (time.now > end) throw new Stuck(`not within ${ms / 1000} s: ${what}`)
      time.run(() => false, time.now + 50)
    }
  }
}
