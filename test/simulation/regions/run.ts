/** Runs three installations that share a global table, and checks that they converge to what the model predicts. */
import { join } from 'node:path'
import { REGION_ADMIN_TARGET } from '../../../server/cluster/state/regions.ts'
// A dynamic import that reads a file cannot finish in virtual time.
import '../../../server/services/global-tables/checks.ts'
import '../../../server/services/global-tables/peer-api/authenticate.ts'
import '../../../server/services/global-tables/peer-api/operations.ts'
import '../../../server/services/global-tables/RemoveLostReplica.ts'
import '../../../server/services/global-tables/run/replicator.ts'
import { randomOf } from '../../../scripts/harness/random.ts'
import type { Timing } from '../../../server/services/global-tables/timing.ts'
import { checkIndexes, scan } from '../checks/indexes.ts'
import { checkReplicas } from '../checks/replicas.ts'
import { checkStreams } from '../checks/streams.ts'
import { Driver, RECOVERY_MS } from '../driver.ts'
import { VirtualTime } from '../environment/time.ts'
import { inject } from '../faults.ts'
import { createTable, TABLE, timeToLive } from '../requests.ts'
import { type RunOptions, type RunResult, supervise, worldOptions } from '../run.ts'
import { type Json, World } from '../world.ts'
import { RegionClients } from './clients.ts'
import { possibleValues } from './model.ts'
import { WideNetwork } from './network.ts'
import { forbidOutdated, hasOldCopy, Rewind } from './rewind.ts'
import { KEYS, REGIONS, type RegionsScript, type Theme } from './script.ts'
import { TableChanges } from './table-changes.ts'

const TIMING = { exchangeMs: 1000, busyMs: 100, waitMs: 1000, pullMs: 20, idlePulls: 1, timeoutMs: 2000 }
const THEME_TIMING: Partial<Record<Theme, Partial<Timing>>> = {
  collect: { exchangeMs: 500, waitMs: 500, windowMs: 1000, collectMs: 500, outboxMs: 1500 },
  rewind: { exchangeMs: 500, idleExchangeMs: 500, waitMs: 500, collectMs: 500, idleCollectMs: 500 },
  repair: { repairMs: 2000 },
}
const POLL_MS = 200

export async function runRegions(script: RegionsScript, options: RunOptions = {}): Promise<RunResult> {
  const prepare = (folder: string) => {
    const network = new WideNetwork(randomOf(script.seed, 1))
    const shared = { time: new VirtualTime(), timing: { ...TIMING, ...THEME_TIMING[script.theme] } }
    if (script.theme === 'rewind' && hasOldCopy(script.seed))
      Object.assign(shared.timing, { windowMs: 1500, repairMs: 2000 })
    for (const [i, { clockOffsetMs, ...setup }] of script.setups.entries()) {
      const name = REGIONS[i]!
      const region = { ...shared, name, clockOffsetMs, regionsOf: network.regionsOf.bind(network, i) }
      const seed = randomOf(script.seed, 10 + i).below(2 ** 31)
      network.worlds.push(new World({ ...worldOptions(setup), seed, region, loud: options.loud }, join(folder, name)))
    }
    const clients = new RegionClients(network.worlds, script)
    return { worlds: network.worlds, history: clients, whole: () => new RegionsRun(network, clients, script).whole() }
  }
  return new Promise(resolve => setImmediate(() => resolve(supervise(script.seed, options, prepare))))
}

class RegionsRun {
  readonly #network: WideNetwork
  readonly #clients: RegionClients
  readonly #script: RegionsScript
  readonly #drivers: Driver[]
  /** The first region creates the table, and never leaves. */
  readonly #first: Driver
  readonly #staying: number[]

  constructor(network: WideNetwork, clients: RegionClients, script: RegionsScript) {
    this.#network = network
    this.#clients = clients
    this.#script = script
    this.#drivers = network.worlds.map(world => new Driver(world))
    this.#first = this.#drivers[0]!
    this.#staying = [...REGIONS.keys()].filter(region => region !== script.leaving?.region)
  }

  whole(): void {
    const stopWatching = this.#drivers.map(({ world }) => forbidOutdated(world))
    this.#boot()
    this.#work()
    const drivers = this.#staying.map(region => this.#drivers[region]!)
    for (const driver of drivers) driver.awaitRecovery()
    this.#awaitGroup(this.#staying)
    const values = this.#converge()
    for (const key of KEYS) this.#clients.count(this.#possible(key).size === 1 ? 'item exact' : 'item ambiguous')

    // The region with the slowest clock must be able to replace what it has seen.
    const offsetOf = (region: number) => this.#script.setups[region]!.clockOffsetMs
    const [region] = this.#staying.toSorted((a, b) => offsetOf(a) - offsetOf(b))
    const writes = [...values.keys()]
      .slice(0, 2)
      .map(key => this.#clients.do({ region: region!, op: 'put', keys: [key, key] }))
    this.#first.settle('the last writes are done', Promise.all(writes))
    this.#converge()

    checkStreams(this.#first, true)
    for (const driver of drivers) {
      checkIndexes(driver)
      if (driver.world.options.replicas > 1) checkReplicas(driver.world, driver)
    }
    if (this.#script.theme === 'settings') new TableChanges(this.#network, drivers, this.#script).run()
    for (const stop of stopWatching) stop()
    if (this.#script.theme === 'rewind') new Rewind(this.#network, drivers, this.#script).run()
  }

  #boot(): void {
    const { setups, early } = this.#script
    for (const driver of this.#drivers) driver.startCluster()
    this.#first.createTable(createTable(setups[0]!).input)
    this.#first.ask('UpdateTimeToLive', timeToLive().input)
    const puts = KEYS.slice(0, 3).map(key => this.#clients.do({ region: 0, op: 'put', keys: [key, key] }))
    this.#first.settle('the first items are written', Promise.all(puts))
    this.#first.settle('the first replicas are created', this.#add(1, early), RECOVERY_MS)
    this.#awaitGroup([...REGIONS.keys()].slice(0, early))
  }

  #work(): void {
    const { steps, faults, early, leaving } = this.#script
    const { time, trace } = this.#first.world
    const end = time.now + Math.max(...faults.map(({ at, ms }) => at + ms), ...steps.map(({ at }) => at), 0) + 1
    for (const fault of faults)
      time.after(fault.at, () => {
        trace.note(`fault: ${JSON.stringify(fault)}`)
        if ('to' in fault) time.after(fault.ms, this.#network.disturb(fault.kind, fault.region, fault.to))
        else inject(this.#network.worlds[fault.region]!, fault, (ms, task) => void time.after(ms, task))
      })
    const work = Promise.all([
      ...steps.map(step => this.#sleep(step.at).then(() => this.#clients.do(step))),
      this.#add(early, REGIONS.length),
      leaving && this.#sleep(leaving.at).then(() => this.#leave(leaving.region)),
    ])
    time.run(() => false, end)
    for (const world of this.#network.worlds) world.endFaults()
    this.#first.settle('the clients and the administrator are done', work, 2 * RECOVERY_MS)
  }

  #sleep(ms: number): Promise<void> {
    return new Promise(resolve => this.#first.world.time.after(ms, resolve))
  }

  async #add(from: number, to: number): Promise<void> {
    for (const RegionName of REGIONS.slice(from, to))
      await this.#administer('UpdateTable', { ReplicaUpdates: [{ Create: { RegionName } }] }, RegionName, Boolean)
  }

  async #leave(region: number): Promise<void> {
    const RegionName = REGIONS[region]!
    const { theme } = this.#script
    const isGoing = (status?: string) => status !== 'ACTIVE'
    if (theme === 'delete')
      return this.#administer('UpdateTable', { ReplicaUpdates: [{ Delete: { RegionName } }] }, RegionName, isGoing)
    if (theme === 'disassociate') {
      const { world } = this.#drivers[region]!
      const Disassociate = { RegionName, DisassociationMode: 'WAIT_FOR_REPLICATION' }
      const update = (input: object) =>
        world.ask('s0', 'UpdateTable', { TableName: TABLE, ...input }).catch(() => false)
      while (!(await update({ DisassociationProtectionEnabled: false }))) await this.#sleep(POLL_MS)
      this.#clients.closed = region
      return this.#administer('UpdateTable', { ReplicaUpdates: [{ Disassociate }] }, RegionName, isGoing, region)
    }
    // The last writes of the lost region reach only one of the others.
    for (const other of this.#script.seed % 16 < 8 ? this.#staying : this.#staying.toReversed()) {
      this.#network.disturb('cut', region, other)
      await this.#sleep(500)
    }
    this.#clients.closed = region
    await this.#administer(`${REGION_ADMIN_TARGET}.RemoveLostReplica`, { RegionName }, RegionName, isGoing)
  }

  /** Repeats a request to the region `at` until the first region shows its effect on a replica. */
  async #administer(operation: string, input: object, region: string, isDone: (status?: string) => boolean, at = 0) {
    const { trace } = this.#first.world
    const ask = (where: number, name: string, more?: object) =>
      this.#network.worlds[where]!.ask('s0', name, { TableName: TABLE, ...more }).catch(error =>
        trace.note(`${name}: ${error.message}`),
      )
    for (;;) {
      const table = (await ask(0, 'DescribeTable'))?.Table
      if (table && isDone(table.Replicas?.find(({ RegionName }: Json) => RegionName === region)?.ReplicaStatus)) return
      if (table?.TableStatus !== 'ACTIVE' || !(await ask(at, operation, input))) await this.#sleep(POLL_MS)
    }
  }

  /** Waits until the regions list exactly each other as active, and have the same indexes. */
  #awaitGroup(regions: number[]): void {
    const problems = () => {
      const tables = regions.map(region => this.#describe(region))
      const indexesOf = (table: Json) =>
        table?.GlobalSecondaryIndexes?.map(({ IndexStatus }: Json) => IndexStatus).join()
      return regions.flatMap((region, i) => {
        const { TableStatus, Replicas = [] } = tables[i] ?? {}
        const shown = [TableStatus, ...Replicas.map(({ ReplicaStatus }: Json) => ReplicaStatus)].join()
        const isSettled = shown === regions.map(() => 'ACTIVE').join() && indexesOf(tables[i]) === indexesOf(tables[0])
        return isSettled ? [] : `${REGIONS[region]} shows ${shown} with indexes ${indexesOf(tables[i])}`
      })
    }
    this.#first.waitForNo('the group is settled', problems, POLL_MS)
  }

  #describe(region: number): Json {
    const { ask } = this.#drivers[region]!
    return ask('ListTables', {}).TableNames.length > 0 ? ask('DescribeTable', { TableName: TABLE }).Table : undefined
  }

  #possible(key: string): Set<string | null> {
    return possibleValues(this.#clients.writes.filter(write => write.key === key))
  }

  /** Waits until all regions have the same items, which the model allows, and returns their values by key. */
  #converge(): Map<string, string> {
    let values = new Map<string, string>()
    const possible = new Map(KEYS.map(key => [key, this.#possible(key)]))
    const problems = () => {
      // Items of a region that has left expire only a minute later, by the clocks of the others.
      const live = (region: number) =>
        scan(this.#drivers[region]!).filter(({ expires }) => !expires || !this.#script.leaving)
      const tables = this.#staying.map(region => new Map(live(region).map(item => [item.p!.S!, item])))
      values = new Map([...tables[0]!].map(([key, item]) => [key, item.v!.S!]))
      return KEYS.flatMap(key => {
        const items = new Set(tables.map(table => JSON.stringify(Object.entries(table.get(key) ?? {}).sort())))
        if (items.size > 1) return `${key} differs: ${tables.map(table => table.get(key)?.v?.S ?? 'missing')}`
        const value = values.get(key) ?? null
        return possible.get(key)!.has(value)
          ? []
          : `${key} is ${value}, and not in ${JSON.stringify([...possible.get(key)!])}`
      })
    }
    this.#first.waitForNo('the regions converge', problems, POLL_MS)
    return values
  }
}
