/** One wrong clock never wins, whichever machine is away or restarts. Each machine has a node and an API server. */

import test from 'ava'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { TABLES, TIME_FLOOR } from '../../../server/ports/metadata/keys.ts'
import { someCases } from '../../helpers/cases.ts'
import { EPOCH } from '../environment/process.ts'
import { TABLE } from '../requests.ts'
import { type SteadyLoad, underSteadyLoad } from '../steady-load.ts'
import { storeOf } from '../store-of.ts'
import type { World } from '../world.ts'

const YEAR_MS = 365 * 86_400_000
const ALLOWED_MS = 5000
const MACHINES = [0, 1, 2]
const OPTIONS = { servers: 3, partitions: 2, leaseMs: 1500 }

/** Runs processes on machines, of which one has a wrong clock. */
class Site {
  readonly #world: World
  readonly #errors = [0, 0, 0]
  readonly #places = new Map<string, number>()

  constructor(world: World) {
    this.#world = world
    for (const machine of MACHINES) for (const role of 'ns') this.place(role + machine, machine)
  }

  place(name: string, machine: number): void {
    const before = this.#places.get(name) ?? machine
    this.#world.moveClock(name, this.#errors[machine]! - this.#errors[before]!)
    this.#world.machines.set(name, `m${machine}`)
    this.#places.set(name, machine)
  }

  moveClock(machine: number, ms: number): void {
    this.#errors[machine]! += ms
    for (const name of this.on(machine)) this.#world.moveClock(name, ms)
  }

  on(machine: number): string[] {
    return [...this.#places].flatMap(([name, place]) => (place === machine ? name : []))
  }

  stop(...names: string[]): void {
    for (const name of names) {
      this.#world.killNode(name, 'end of the process')
      this.#world.killServer(name)
    }
  }

  start(...names: string[]): void {
    for (const name of names) name.startsWith('n') ? this.#world.startNode(name) : this.#world.startServer(name)
  }
}

/** Lets time pass, and returns what has had a wrong time meanwhile. */
function wrongTimes(load: SteadyLoad, ms: number, checksProcesses = true): string[] {
  const { world } = load
  const wrong = new Set<string>()
  for (let passed = 0; passed < ms; passed += 250) {
    load.pass(250)
    const errorOf = (time = 0) => time - (EPOCH + world.time.now)
    if (errorOf(Number(world.metadata.entries.get(TIME_FLOOR)?.value)) > ALLOWED_MS) wrong.add('the floor')
    if (!checksProcesses) continue
    for (const [name, { clock, isUp }] of [...world.nodes, ...world.servers])
      if (isUp() && Math.abs(errorOf(clock.now())) > ALLOWED_MS) wrong.add(name)
    for (const { host } of world.nodes.values())
      for (const replica of host.replicas())
        if (!replica.closed && errorOf(storeOf(replica).reader.state().time) > ALLOWED_MS) wrong.add('a write')
  }
  return [...wrong]
}

function archiveOf({ world }: SteadyLoad): string {
  const tables = world.metadata.list(TABLES).map(({ value }) => JSON.parse(value) as TableRecord)
  return tables.find(({ name }) => name === TABLE)!.pointInTimeRecovery!.id
}

function withArchive(seed: number, scenario: (load: SteadyLoad, site: Site) => void): Promise<string[]> {
  let site: Site
  const run = (load: SteadyLoad) => {
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
    load.driver.ask('UpdateContinuousBackups', { TableName: TABLE, PointInTimeRecoverySpecification })
    load.pass(1000)
    scenario(load, site)
  }
  return underSteadyLoad({ ...OPTIONS, seed }, run, world => (site = new Site(world)))
}

// The machines differ only in that the controller begins on the first, so two places for the wrong clock are enough.
const CASES = [YEAR_MS, -YEAR_MS].flatMap(aheadMs =>
  [0, 1].flatMap(wrong => MACHINES.flatMap(absent => MACHINES.map(target => ({ aheadMs, wrong, absent, target })))),
)

for (const { aheadMs, wrong, absent, target } of someCases(CASES, 5)) {
  const fate = target === absent ? 'restarts' : `is drained to m${target}`
  test.serial(`m${wrong} is a year ${aheadMs > 0 ? 'ahead' : 'behind'}, and m${absent} ${fate}`, async t => {
    const failures = await withArchive(1 + 9 * wrong + 3 * absent + target, (load, site) => {
      const archive = archiveOf(load)
      site.moveClock(wrong, aheadMs)
      const seen = wrongTimes(load, 1000)
      site.stop(...site.on(absent))
      seen.push(...wrongTimes(load, 1000))
      site.place(`s${absent}`, target)
      site.start(`s${absent}`, ...(target === absent ? [`n${absent}`] : []))
      seen.push(...wrongTimes(load, 2000))
      // The new server becomes the controller and archives, and then leaders change.
      const others = MACHINES.filter(machine => machine !== absent)
      site.stop(...others.map(machine => `s${machine}`))
      seen.push(...wrongTimes(load, 3000))
      site.stop(`n${others[0]}`)
      site.start(`n${others[0]}`, ...others.map(machine => `s${machine}`))
      seen.push(...wrongTimes(load, 4000))
      t.deepEqual([...new Set(seen)], [])
      const before = load.world.time.now - 2000
      site.moveClock(wrong, -aheadMs)
      const restore = {
        SourceTableName: TABLE,
        TargetTableName: 'restored',
        RestoreDateTime: (EPOCH + before) / 1000,
      }
      load.driver.ask('RestoreTableToPointInTime', restore)
      t.is(archiveOf(load), archive)
    })
    t.deepEqual(failures, [])
  })
}

test.serial('no floor comes from a cluster that starts on two machines whose clocks differ', async t => {
  const failures = await withArchive(1, (load, site) => {
    site.stop(...MACHINES.flatMap(machine => site.on(machine)))
    site.moveClock(0, YEAR_MS)
    site.start(...site.on(0), ...site.on(1))
    t.deepEqual(wrongTimes(load, 20_000, false), [])
  })
  t.deepEqual(failures, [])
})
