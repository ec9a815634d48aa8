/**
 * Upgrades and rolls back real processes one at a time under load. After each step, histories must be linearizable, and
 * totals, indexes and streams must match the tables.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Server } from '../../../scripts/cluster/process.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import type { Build } from '../../../scripts/harness/builds.ts'
import { clusterMetadata } from '../../../scripts/harness/cluster-metadata.ts'
import { randomOf } from '../../../scripts/harness/random.ts'
import { until, waitFor } from '../../../scripts/harness/wait.ts'
import { keepAliveClock } from '../../../server/base/clock.ts'
import { FORMAT } from '../../../server/engine/store/format.ts'
import type { EtcdMetadata } from '../../../server/ports/metadata/etcd/etcd.ts'
import { LOG_CLAIMS } from '../../../server/ports/metadata/keys.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import type { Client } from '../faults/clients.ts'
import { Load } from '../faults/load.ts'
import { Resharder } from '../faults/resharder.ts'
import { REALM } from '../faults/site.ts'
import { PARTITIONS } from '../faults/table.ts'
import { Verifier } from '../faults/verifier.ts'
import { Teller } from '../transactions/teller.ts'

export type UpgradeOptions = {
  port: number
  log: 'jetstream' | 'etcd'
  seed: number
  /** Only upgrades to `now`, with one rollback on the way and without faults. */
  isShort: boolean
  before: Build
  /** Whether `before` has bypasses and shared streams, so that no log is moved. */
  isVersion03: boolean
  /** The newest format of `before`. */
  format: number
  now: Build
  next: Build
  report(line: string): void
}

/** From this format on, no file is converted. Partitions are then split in every step. */
const ROCKSDB_FORMAT = 6
const TELLERS = 2
const LIGHT_PACE_MS = 150
const PEACE_MS = 1500
/** The limit is generous, for busy machines. */
const PATIENCE_MS = 180_000
/** Leaders check every three seconds whether they can upgrade their format. */
const LOOKED_MS = 7000
/** After this time, partitions and streams are led from their own zones. */
const PULLED_MS = 25_000
/** The chart gives a pod this long to transfer its leaderships and stop. */
const GRACE_MS = 60_000
const RAISED = 'all nodes read the later format'
/** A partition that is created while a node is down begins with an older format, so it also reports the current one. */
const RAISED_TO_NEXT = `"format":${FORMAT + 1},"msg":"${RAISED}`
const CONVERTED = 'a partition file was converted'
const NOT_CONVERTED = 'the old file is kept'
const MOVED = 'a log was moved to a shared stream'
const NEWER = 'of a newer Tavola'
const TOO_LATE = 'has converted its stores'
/** Versions 0.1 and 0.2 stop even earlier, because they do not find the logs in the shared streams. */
const NO_OWN_STREAM = 'is gone from NATS, and with it the log'
const OWN_STREAM = /^tavola-[0-9a-f-]{36}$/

/** Returns whether all checks passed. */
export async function runUpgrades(options: UpgradeOptions): Promise<boolean> {
  const { port, log, seed, before, report } = options
  const temp = await makeTempFolder()
  const builds = new Map<string, Build>()
  const main = (process: string) => (builds.get(process) ?? before).main
  // Fast scrubbing finds differences early. Long leases tolerate a busy machine.
  const environment = { TAVOLA_SCRUB_RATE: '100', TAVOLA_LEASE_SECONDS: '10', TAVOLA_LOG_LEVEL: 'info' }
  const cluster = await TavolaCluster.prepare({
    port,
    folder: temp.path,
    log,
    partitions: PARTITIONS,
    main,
    environment,
    patienceMs: PATIENCE_MS,
  })
  let isRight = true
  try {
    await cluster.start()
    const tellers = Array.from({ length: TELLERS }, (_, i) => new Teller(randomOf(seed, 100 + i)))
    const judge = await Verifier.open(cluster.endpoints, tellers)
    const roll = new Roll(cluster, judge, builds, options, temp.path)
    try {
      await play(roll, options)
    } catch (error) {
      report(`WRONG: ${(error as Error).message}`)
      isRight = false
    } finally {
      judge.close()
    }
  } finally {
    await Promise.all([...cluster.servers, ...cluster.storage].map(server => server.kill()))
    await Promise.all([cluster.nats?.stop('SIGKILL'), cluster.etcd.stop('SIGKILL')])
  }
  if (isRight) await temp.remove()
  else report(`the files are kept in ${temp.path}`)
  return isRight
}

/** A node that is rolled back finds no file of its own. It replays the logs, or copies from a node that was not upgraded. */
async function migrate(roll: Roll, { before, now, isVersion03, isShort }: UpgradeOptions): Promise<void> {
  const { storage, servers, nats } = roll.cluster
  const [first, second, third] = storage as [Server, Server, Server]
  await roll.step('one storage node to this build, and back', [second], now, before)
  await roll.logged(CONVERTED)
  for (const text of [RAISED, MOVED, NEWER]) roll.expectNone(text)
  await roll.step('two storage nodes to this build', [second, third], now)
  await sleep(LOOKED_MS)
  for (const text of [RAISED, MOVED, NEWER]) roll.expectNone(text)
  if (isVersion03 && nats && !isShort) {
    await roll.stepDuringBypass('SIGTERM', first, before)
    await roll.stepDuringBypass('SIGKILL', first, now)
  }
  const migrated = () => roll.converted().then(() => (isVersion03 ? undefined : roll.moved()))
  await roll.stepUntil(migrated, 'the last one to this build, and the migrations', [first], now)
  // Format 6 also waits for the API servers, which decode entries.
  if (isVersion03) roll.expectNone(RAISED)
  else await roll.logged(RAISED)
  for (const text of [NOT_CONVERTED, NEWER]) roll.expectNone(text)
  roll.forgetLogs()
  for (const server of servers) await roll.step(`${server.name} to this build`, [server], now)
  await roll.logged(RAISED)
  await roll.stepTooLate(second)
  await roll.step('and again to this build', [second], now)
}

/** Each process can return to the earlier version until all have been upgraded, and later too if the format is the same. */
async function replace(roll: Roll, { before, now, format, isShort }: UpgradeOptions): Promise<void> {
  const { storage, servers } = roll.cluster
  const isRaised = format < FORMAT
  const rollBack = () => roll.step('one storage node back, and again', storage.slice(1, 2), before, now)
  if (!isShort) await roll.step('one storage node to this build, and back', storage.slice(0, 1), now, before)
  await roll.step('all storage nodes to this build', storage, now)
  if (isRaised) await rollBack()
  roll.expectNone(NEWER)
  // A partition that was created while a node was down began with an older format, and has reported its upgrade.
  roll.forgetLogs()
  for (const server of servers) await roll.step(`${server.name} to this build`, [server], now)
  if (isRaised) {
    await roll.stepUntil(() => roll.logged(RAISED), 'the new format', [])
    await roll.step('a restart during forks', storage.slice(2), now)
  } else {
    await rollBack()
    await roll.step('one server back, and again', servers.slice(0, 1), before, now)
  }
  for (const text of [CONVERTED, NEWER]) roll.expectNone(text)
}

async function play(roll: Roll, options: UpgradeOptions): Promise<void> {
  const { now, next } = options
  const { storage, servers } = roll.cluster
  const [first, second, third] = storage as [Server, Server, Server]
  await (options.format >= ROCKSDB_FORMAT ? replace : migrate)(roll, options)
  roll.forgetLogs()
  if (options.isShort) return
  for (const server of servers) await roll.step(`${server.name} to the next build`, [server], next)
  await roll.step('two storage nodes to the next build', [third, second], next)
  await sleep(LOOKED_MS)
  roll.expectNone(RAISED_TO_NEXT)
  await roll.step('one of them back, and again', [third], now, next)
  await roll.step('the last one to the next build', [first], next)
  await roll.logged(RAISED_TO_NEXT)
  roll.expectNone(NEWER)
  await roll.step('one back, too late', [second], now)
  await roll.logged(NEWER)
  await roll.step('and again to the next build', [second], next)
}

class Roll {
  readonly cluster: TavolaCluster
  readonly #judge: Verifier
  readonly #builds: Map<string, Build>
  readonly #options: UpgradeOptions
  readonly #folder: string
  #steps = 0
  /** The number of log lines of each node that are no longer searched. */
  readonly #forgotten = new Map<string, number>()

  constructor(
    cluster: TavolaCluster,
    judge: Verifier,
    builds: Map<string, Build>,
    options: UpgradeOptions,
    folder: string,
  ) {
    this.cluster = cluster
    this.#judge = judge
    this.#builds = builds
    this.#options = options
    this.#folder = folder
  }

  /** Restarts each process in each build, under load through the other servers, and then runs the checks. */
  step(what: string, processes: Server[], ...builds: Build[]): Promise<void> {
    return this.stepUntil(async () => {}, what, processes, ...builds)
  }

  /** Like `step`, but the load continues until `end` has resolved. */
  async stepUntil(end: () => Promise<void>, what: string, processes: Server[], ...builds: Build[]): Promise<void> {
    const { seed, report } = this.#options
    const number = ++this.#steps
    const names = processes.map(({ name }) => name)
    const clients = this.#judge.clients.filter(({ server }: Client) => !names.includes(server))
    const paceMs = this.#options.isShort ? LIGHT_PACE_MS : undefined
    const load = new Load({ prefix: `u${number}`, paceMs, seed: seed + number, clients, tellers: this.#judge.tellers })
    const endSplits = this.#options.format >= ROCKSDB_FORMAT ? await this.#beginSplits() : undefined
    let splits: number | undefined
    try {
      await sleep(PEACE_MS)
      for (const build of builds) {
        for (const process of processes) {
          this.#builds.set(process.name, build)
          await process.stop('SIGTERM', GRACE_MS)
          await process.start()
          await load.recovered(PATIENCE_MS)
          await sleep(PEACE_MS)
        }
      }
      await end()
      splits = await endSplits?.()
    } finally {
      await load.stop()
    }
    await this.#judge.verify(load)
    const { requests, failures, failed, slowestMs } = load.tally
    if (splits !== undefined) what += `, during ${splits} splits and merges`
    report(`${what}: ${requests} requests, ${failed} failed, the slowest took ${Math.round(slowestMs)} ms`)
    if (failed > 0) throw new Error(`${what}: ${[...failures].map(([why, count]) => `${count} ${why}`).join(', ')}`)
    this.expectNone('the replicas of a partition are not the same')
  }

  /** Splits and merges partitions until the result is called, which returns their number. */
  async #beginSplits(): Promise<() => Promise<number>> {
    const metadata = this.#metadata()
    const resharder = await Resharder.open(metadata, REALM)
    let isOver = false
    const played = resharder
      .play(() => isOver)
      .finally(() => {
        resharder.close()
        return metadata.close()
      })
    // It is awaited by the result, unless the step fails first.
    played.catch(() => {})
    return () => {
      isOver = true
      return played
    }
  }

  #metadata(): EtcdMetadata {
    const endpoints = this.cluster.etcd.urls
    return clusterMetadata(endpoints, keepAliveClock)
  }

  /** Starts the earlier version after the format was raised. Its replicas stop or never open, and the others serve. */
  async stepTooLate(node: Server): Promise<void> {
    const { before, isVersion03 } = this.#options
    const refusals = isVersion03 ? [NEWER, TOO_LATE] : [NEWER, TOO_LATE, NO_OWN_STREAM]
    const isRefused = () => this.#linesOf(node.name).some(line => refusals.some(text => line.includes(text)))
    const goBack = async () => {
      this.#builds.set(node.name, before)
      await node.stop()
      node.launch()
      await waitFor('the earlier version is refused', isRefused)
      await sleep(PEACE_MS)
    }
    await this.stepUntil(goBack, 'one back, too late', [])
  }

  /**
   * Kills a NATS server, and restarts a node of version 0.3 while it bypasses a stream. Only that node runs 0.3 then, so
   * this build takes over. Requests may fail, because this is no planned step.
   */
  async stepDuringBypass(signal: NodeJS.Signals, node: Server, build: Build): Promise<void> {
    const { seed, report } = this.#options
    const { nats } = this.cluster
    const metadata = this.#metadata()
    const hasClaim = (text: string) => async () =>
      (await metadata.list(LOG_CLAIMS)).some(({ value }) => value.includes(text))
    const { clients, tellers } = this.#judge
    const load = new Load({ prefix: `u${++this.#steps}`, seed: seed + this.#steps, clients, tellers })
    // The streams of the first node's partitions are led from the second zone.
    const server = nats!.servers[1]!
    try {
      await waitFor('a log is claimed', hasClaim('token'))
      await sleep(PULLED_MS)
      await server.kill()
      await until(hasClaim('bypass'), PULLED_MS)
      await sleep(500)
      this.#builds.set(node.name, build)
      await node.stop(signal)
      await Promise.all([node.start(), server.start()])
      await load.recovered(PATIENCE_MS)
      await sleep(PEACE_MS)
    } finally {
      await Promise.all([load.stop(), metadata.close()])
    }
    await this.#judge.verify(load)
    report(`${signal} during a bypass: ${load.tally.requests} requests, ${load.tally.failed} failed`)
  }

  /** Throws if a storage node has logged the text. */
  expectNone(text: string): void {
    const [said] = this.#said(text)
    if (said !== undefined) throw new Error(`unexpected log line: ${said}`)
  }

  /** Waits until storage nodes have logged the text. */
  async logged(text: string): Promise<void> {
    await waitFor(`a storage node logs "${text}"`, () => this.#said(text).length > 0)
    this.#options.report(`a storage node logged "${text}"`)
  }

  /** Waits until every storage node has converted all of its files, and serves them for a while. */
  async converted(): Promise<void> {
    const isDone = async (endpoint: string) =>
      /^tavola_conversion_remaining_files 0$/m.test(await (await fetch(`${endpoint}/metrics`)).text())
    const areDone = async () => (await Promise.all(this.cluster.statusEndpoints.map(isDone))).every(Boolean)
    await this.logged(CONVERTED)
    await waitFor('all files are converted', areDone)
    this.#options.report(`the storage nodes converted ${this.#said(CONVERTED).length} files`)
    await sleep(PEACE_MS)
  }

  /** Waits until all logs are in shared streams, and their own streams are deleted. */
  async moved(): Promise<void> {
    const { nats } = this.cluster
    if (!nats) return
    const ownStreams = async () => (await nats.streams()).filter(({ name }) => OWN_STREAM.test(name))
    await this.logged(MOVED)
    await waitFor('all logs have left their own streams', ownStreams, left => left.length === 0)
    this.#options.report(`the storage nodes moved ${this.#said(MOVED).length} logs, and deleted their own streams`)
  }

  /** Makes later searches ignore what the nodes have logged so far. */
  forgetLogs(): void {
    for (const { name } of this.cluster.storage) this.#forgotten.set(name, this.#linesOf(name).length)
  }

  #said(text: string): string[] {
    const lines = this.cluster.storage.flatMap(({ name }) => this.#linesOf(name).slice(this.#forgotten.get(name)))
    return lines.filter(line => line.includes(text))
  }

  /** Returns the complete lines of a node's log. */
  #linesOf(name: string): string[] {
    return readFileSync(join(this.#folder, `${name}.log`), 'utf8')
      .split('\n')
      .slice(0, -1)
  }
}
