/** Runs a script: starts the cluster, runs clients and faults, ends the faults, and runs the checks. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { randomOf } from '../../scripts/harness/random.ts'
import { Archives } from './archives.ts'
import { backUpAndRestore, readRestored } from './backup.ts'
import { beginBuild } from './builds.ts'
import { checkAll } from './checks/checks.ts'
import { checkConsumers } from './checks/consumers.ts'
import { checkLiveness } from './checks/liveness.ts'
import { Clients } from './clients.ts'
import { Consumers } from './consumers.ts'
import { type Coverage, met } from './coverage.ts'
import { strike } from './disaster.ts'
import { Driver, RECOVERY_MS, Stuck } from './driver.ts'
import { seedKeys, watchNonces } from './encryption.ts'
import { withoutThreadPool } from './environment/thread-pool.ts'
import { inject } from './faults.ts'
import { History } from './history.ts'
import { checkImported, importFiles } from './imports.ts'
import { checkJobsEnded, crashInSteps } from './jobs.ts'
import * as requests from './requests.ts'
import { ACCOUNTS, BALANCE, type Script, type Setup, type Step } from './script.ts'
import { World } from './world.ts'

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

/** To be called from a task of the event loop, see `VirtualTime.run`. */
export function run(script: Script, options: RunOptions = {}): RunResult {
  const { seed, setup } = script
  return supervise(seed, options, folder => {
    const world = new World({ ...worldOptions(setup), seed, loud: options.loud }, folder)
    const history = new History()
    return { worlds: [world], history, whole: () => new Run(world, history, script, options.coverage).whole() }
  })
}

/** The worlds of a run share their time. The first one has the trace. */
export type Prepared = { worlds: World[]; history: Pick<History, 'complaints' | 'counts'>; whole(): void }

/** Gives a run its folder and its seeded keys, and collects its failures. */
export function supervise(seed: number, options: RunOptions, prepare: (folder: string) => Prepared): RunResult {
  const folder = mkdtempSync(join(process.platform === 'linux' ? '/dev/shm' : tmpdir(), 'tavola-simulation-'))
  const unseedKeys = seedKeys(randomOf(seed, 4))
  const restoreThreadPool = withoutThreadPool()
  const { worlds, history, whole } = prepare(folder)
  const { trace, time, defects } = worlds[0]!
  trace.keeps = options.keeps ?? false
  const failures: string[] = []
  const rejected = (error: unknown) =>
    failures.push(`a promise was rejected, and nobody heard: ${(error as Error)?.stack ?? error}`)
  const stopWatching = watchNonces(defects)
  process.on('unhandledRejection', rejected)
  try {
    whole()
  } catch (error) {
    failures.push(error instanceof Stuck ? error.message : ((error as Error).stack ?? String(error)))
  } finally {
    for (const world of worlds) world.close()
    rmSync(folder, { recursive: true, force: true })
    stopWatching()
    unseedKeys()
    restoreThreadPool()
    process.off('unhandledRejection', rejected)
  }
  failures.push(...history.complaints, ...worlds.flatMap(world => world.defects))
  const hash = trace.hash.toString(16).padStart(8, '0')
  return { failures, hash, events: time.events, time: time.now, counts: history.counts, lines: trace.lines }
}

/** Like `run`, but can be called from a promise. */
export function runSoon(script: Script, options?: RunOptions): Promise<RunResult> {
  return new Promise(resolve => setImmediate(() => resolve(run(script, options))))
}

export function worldOptions({ graceMs, ...setup }: Setup) {
  return { ...setup, sweepMs: 500, grace: { ms: graceMs, bytes: 4 * 1024 ** 3, roundMs: 300 } }
}

class Run {
  readonly #world: World
  readonly #driver: Driver
  readonly #history: History
  readonly #script: Script
  readonly #coverage: Coverage | undefined
  #isOver = false
  /** The start of the clients' work, from which fault times are counted. */
  #begin = 0

  constructor(world: World, history: History, script: Script, coverage: Coverage | undefined) {
    this.#world = world
    this.#driver = new Driver(world)
    this.#history = history
    this.#script = script
    this.#coverage = coverage
  }

  whole(): void {
    this.#boot()
    const { setup } = this.#script
    const archives = setup.archives ? new Archives(this.#driver) : undefined
    const consumers = setup.consumers && new Consumers(this.#world, setup.consumers)
    const consuming = consumers?.run()
    const { backupAt, jobs } = setup
    const backup = backupAt === undefined ? undefined : backUpAndRestore(this.#world, this.#history, backupAt)
    const restoring = archives?.run(backupAt ?? 0)
    const transfers = jobs && Promise.all([archives!.export(backupAt!), importFiles(this.#world, backupAt!)])
    const endCrashes = jobs && crashInSteps(this.#world, this.#history, jobs)
    this.#work()
    const end = this.#world.time.now
    archives?.stop()
    this.#endFaults()
    const taken = backup && this.#driver.settle('the backup is restored', backup)
    if (restoring) this.#driver.settle('a time is restored', restoring)
    if (transfers) this.#driver.settle('the export and the import end', transfers)
    endCrashes?.()
    if (jobs) checkJobsEnded(this.#driver)
    if (setup.checksLiveness) checkLiveness(this.#driver)
    this.#driver.awaitRecovery()
    if (taken) readRestored(this.#driver, this.#history, taken)
    if (jobs) checkImported(this.#driver)
    archives?.check(this.#history, this.#begin, end)
    consumers?.stop()
    if (consuming) this.#driver.settle('the consumers stop', consuming)
    checkAll(this.#world, this.#history, setup, this.#driver)
    checkConsumers(this.#driver, consumers)
  }

  #boot(): void {
    const { setup } = this.#script
    const request = ({ operation, input }: requests.ApiRequest) => this.#driver.ask(operation, input)
    this.#driver.startCluster()
    this.#driver.createTable(requests.createTable(setup).input)
    if (setup.timeToLive) request(requests.timeToLive())
    for (const name of ACCOUNTS) request(requests.account(name, BALANCE))
    if (setup.build) beginBuild(this.#driver, setup.build)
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
    for (const fault of faults)
      time.after(fault.at, () => {
        trace.note(`fault: ${JSON.stringify(fault)}`)
        if (this.#coverage) met(this.#coverage, this.#world, fault)
        inject(this.#world, fault, (ms, task) => void time.after(ms, task))
      })
    const { disaster } = this.#script.setup
    const recovered = disaster && strike(this.#world, this.#history, disaster)
    this.#driver.settle('the clients are done', Promise.all([...byClient.values()].map(list => clients.run(list))))
    if (recovered) this.#driver.settle('the recovery is complete', recovered, 3 * RECOVERY_MS)
  }

  #endFaults(): void {
    const { nodes } = this.#script.setup
    const world = this.#world
    this.#isOver = true
    const last = Math.max(
      0,
      ...(this.#script.setup.encryption?.newKeysAt ?? []),
      ...this.#script.faults.map(({ at, ms }) => at + ms),
    )
    world.time.run(() => false, Math.max(world.time.now, this.#begin + last))
    world.endFaults()
    // Only a new leader notices that a log has lost entries.
    if (this.#script.faults.some(({ kind }) => kind === 'log loses its end')) {
      for (let i = 0; i < nodes; i++) world.doomLease(`n${i}`)
      world.time.run(() => false, world.time.now + 2 * this.#script.setup.leaseMs)
    }
  }
}
