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
import { keepAliveClock } from '../../../server/base/clock.ts'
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
  /** Leaves out the first rollback, uses a lighter load, and has only one split or merge during each restart. */
  isShort: boolean
  before: Build
  now: Build
  report(line: string): void
}

const TELLERS = 2
const LIGHT_PACE_MS = 400
const PEACE_MS = 1500
/** The limit is generous, for busy machines. */
const PATIENCE_MS = 180_000
/** The chart gives a pod this long to transfer its leaderships and stop. */
const GRACE_MS = 60_000
const NEWER = 'of a newer Tavola'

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
    const metadata = clusterMetadata(cluster.etcd.urls, keepAliveClock)
    const resharder = await Resharder.open(metadata, REALM)
    const roll = new Roll({ cluster, judge, resharder, builds, folder: temp.path }, options)
    try {
      await play(roll, options)
    } catch (error) {
      report(`WRONG: ${(error as Error).message}`)
      isRight = false
    } finally {
      judge.close()
      resharder.close()
      await metadata.close()
    }
  } finally {
    await Promise.all([...cluster.servers, ...cluster.storage].map(server => server.kill()))
    await Promise.all([cluster.nats?.stop('SIGKILL'), cluster.etcd.stop('SIGKILL')])
  }
  if (isRight) await temp.remove()
  else report(`the files are kept in ${temp.path}`)
  return isRight
}

/** Each process can return to the last release while another one still runs it. */
async function play(roll: Roll, { before, now, isShort }: UpgradeOptions): Promise<void> {
  const { storage, servers } = roll.site.cluster
  if (!isShort) await roll.step('one storage node to this build, and back', storage.slice(0, 1), now, before)
  await roll.step('all storage nodes to this build', storage, now)
  await roll.step('one storage node back, and again', storage.slice(1, 2), before, now)
  const [first, ...others] = servers as [Server, ...Server[]]
  await roll.step(`${first.name} to this build, back, and again`, [first], now, before, now)
  for (const server of others) await roll.step(`${server.name} to this build`, [server], now)
  roll.expectNone(NEWER)
}

/** `builds` has the build of each process that has been restarted. */
type Site = {
  cluster: TavolaCluster
  judge: Verifier
  resharder: Resharder
  builds: Map<string, Build>
  folder: string
}

class Roll {
  readonly site: Site
  readonly #options: UpgradeOptions
  #steps = 0
  #restarts = 0

  constructor(site: Site, options: UpgradeOptions) {
    this.site = site
    this.#options = options
  }

  /** Restarts each process in each build, under load through the other servers, and then runs the checks. */
  async step(what: string, processes: Server[], ...builds: Build[]): Promise<void> {
    const { seed, report } = this.#options
    const { judge } = this.site
    const number = ++this.#steps
    const names = processes.map(({ name }) => name)
    const clients = judge.clients.filter(({ server }: Client) => !names.includes(server))
    const paceMs = this.#options.isShort ? LIGHT_PACE_MS : undefined
    const load = new Load({ prefix: `u${number}`, paceMs, seed: seed + number, clients, tellers: judge.tellers })
    let splits = 0
    try {
      await sleep(PEACE_MS)
      for (const build of builds)
        for (const process of processes) splits += await this.#whileSplitting(this.#restart(process, build, load))
    } finally {
      await load.stop()
    }
    await judge.verify(load)
    const { requests, failures, failed, slowestMs } = load.tally
    what += `, during ${splits} splits and merges`
    report(`${what}: ${requests} requests, ${failed} failed, the slowest took ${Math.round(slowestMs)} ms`)
    if (failed > 0) throw new Error(`${what}: ${[...failures].map(([why, count]) => `${count} ${why}`).join(', ')}`)
    this.expectNone('the replicas of a partition are not the same')
  }

  /** The seed chooses how far a split has come when the process stops. */
  async #restart(process: Server, build: Build, load: Load): Promise<void> {
    await sleep(randomOf(this.#options.seed, ++this.#restarts).below(PEACE_MS))
    this.site.builds.set(process.name, build)
    await process.stop('SIGTERM', GRACE_MS)
    await process.start()
    await load.recovered(PATIENCE_MS)
  }

  /** Splits and merges partitions until `work` has ended, and returns their number. */
  async #whileSplitting(work: Promise<void>): Promise<number> {
    const { resharder } = this.site
    let isOver = false
    const splits = this.#options.isShort ? resharder.next().then(() => 1) : resharder.play(() => isOver)
    const [count] = await Promise.all([splits, work.finally(() => (isOver = true))])
    return count
  }

  /** Throws if a storage node has logged the text. */
  expectNone(text: string): void {
    const said = this.site.cluster.storage.flatMap(({ name }) => this.#linesOf(name)).find(line => line.includes(text))
    if (said !== undefined) throw new Error(`unexpected log line: ${said}`)
  }

  /** Returns the complete lines of a node's log. */
  #linesOf(name: string): string[] {
    return readFileSync(join(this.site.folder, `${name}.log`), 'utf8')
      .split('\n')
      .slice(0, -1)
  }
}
