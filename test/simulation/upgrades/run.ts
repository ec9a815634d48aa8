/** Runs a script of an upgrade, and checks what docs/operate/upgrading.md promises. */
import { INSTALLATION, NODES, REVISION, RUNNERS, TABLES } from '../../../server/ports/metadata/keys.ts'
import { insist, sleep } from '../backup.ts'
import { checkIndexes } from '../checks/indexes.ts'
import { Driver } from '../driver.ts'
import { History } from '../history.ts'
import { createTable } from '../requests.ts'
import { type RunOptions, type RunResult, supervise, worldOptions } from '../run.ts'
import { type Json, World } from '../world.ts'
import { NEXT, Releases } from './releases.ts'
import type { Moment, Time, UpgradeScript } from './script.ts'
import { beginTrouble, controllerOf, restart } from './troubles.ts'
import { NEW_TABLE, Writers } from './writers.ts'

const LOOK_MS = 50
/** The straggler returns by this time after its departure, even if the upgrade has waited for it. */
const LONGEST_ABSENCE_MS = 45_000
/** The controller looks once a second, and may miss a process that registers for less than this. */
const BLINK_MS = 2500
const AFTERMATH_MS = 4000

const deferred = () => Promise.withResolvers<void>()

export function runUpgrade(script: UpgradeScript, options: RunOptions = {}): Promise<RunResult> {
  const prepare = (folder: string) => {
    const { seed, setup } = script
    const world = new World({ ...worldOptions(setup), upgrade: new Releases(), seed, loud: options.loud }, folder)
    const history = new History()
    return { worlds: [world], history, whole: () => new Run(world, history, script).whole() }
  }
  return new Promise(resolve => setImmediate(() => resolve(supervise(script.seed, options, prepare))))
}

class Run {
  readonly #world: World
  readonly #driver: Driver
  readonly #history: History
  readonly #script: UpgradeScript
  readonly #writers: Writers
  readonly #moments = new Map<Moment, number>()
  readonly #reached = { start: deferred(), lockout: deferred(), rule: deferred() }
  /** The longest time for which no old process was registered, before the lockout. */
  #longestAbsenceMs = 0
  #areFaultsOver = false

  constructor(world: World, history: History, script: UpgradeScript) {
    this.#world = world
    this.#driver = new Driver(world)
    this.#history = history
    this.#script = script
    this.#writers = new Writers(world, history, () => this.#moments.has('rule'))
  }

  whole(): void {
    const [world, driver] = [this.#world, this.#driver]
    const { setup, steps, straggler, faults } = this.#script
    driver.startCluster()
    driver.createTable(createTable(setup).input)
    this.#note('start')
    const [observing, writing] = [this.#observe(), this.#writers.run()]
    const creating = observing.then(() => this.#createUnderRule())
    for (const { name, at, isNew } of steps) world.time.after(at, () => restart(world, name, isNew))
    for (const fault of faults)
      void this.#reach(fault.from).then(async () => {
        const name = fault.name === 'controller' ? controllerOf(world) : fault.name
        if (this.#areFaultsOver || name === undefined || name === straggler.name) return
        const end = beginTrouble(world, name, fault.trouble)
        await sleep(world, fault.ms)
        end()
      })
    driver.settle('the straggler is back', this.#straggle())
    this.#areFaultsOver = true
    world.endFaults()
    if (this.#moments.has('lockout')) this.#checkLockedOut()

    restart(world, straggler.name, true)
    driver.settle('the upgrade is complete', creating, 120_000)
    driver.settle('the clients write', sleep(world, 2000))
    this.#writers.stop()
    driver.settle('the clients are done', writing)
    driver.awaitRecovery()
    this.#writers.check(driver)
    checkIndexes(driver)
    if (this.#longestAbsenceMs < setup.repairAfterMs - LOOK_MS)
      throw new Error(`the way back has ended after an absence of only ${this.#longestAbsenceMs} ms`)
    driver.waitForNo('the status has no old process', () => this.#outdated())
  }

  async #straggle(): Promise<void> {
    const world = this.#world
    const { name, trouble, at, returns } = this.#script.straggler
    await sleep(world, at)
    const end = beginTrouble(world, name, trouble)
    await Promise.race([this.#reach(returns), sleep(world, LONGEST_ABSENCE_MS)])
    end()
    await sleep(world, AFTERMATH_MS)
  }

  async #reach({ after, ms }: Time): Promise<void> {
    const world = this.#world
    await this.#reached[after].promise
    await sleep(world, Math.max(0, this.#moments.get(after)! + ms - world.time.now))
  }

  #note(moment: Moment): void {
    this.#moments.set(moment, this.#world.time.now)
    this.#reached[moment].resolve()
  }

  /** Notes the moments, and resolves when the rule is in force. */
  async #observe(): Promise<void> {
    const { time, metadata } = this.#world
    const read = (key: string): Json => JSON.parse(metadata.entries.get(key)!.value)
    let [lastSeenAt, lastAbsentAt] = [time.now, Number.NEGATIVE_INFINITY]
    for (; read(REVISION) < NEXT; await sleep(this.#world, LOOK_MS)) {
      if (this.#moments.has('lockout')) continue
      const records = [...metadata.list(NODES), ...metadata.list(RUNNERS)]
      if (records.every(({ key }) => read(key).protocol >= NEXT)) lastAbsentAt = time.now
      else if (time.now - lastAbsentAt > BLINK_MS) lastSeenAt = time.now
      this.#longestAbsenceMs = Math.max(this.#longestAbsenceMs, lastAbsentAt - lastSeenAt)
      if (read(INSTALLATION).record?.oldestRevision === NEXT) this.#note('lockout')
    }
    this.#note('rule')
  }

  async #createUnderRule(): Promise<void> {
    const world = this.#world
    const input = { ...createTable(this.#script.setup).input, TableName: NEW_TABLE }
    await insist(world, 'CreateTable', input).catch(error => {
      if (error.code !== 'ResourceInUseException') throw error
    })
    if (!world.metadata.list(TABLES).some(({ value }) => value.includes('keySecretId')))
      throw new Error('the new table does not hide its keys')
    this.#writers.tables.push(NEW_TABLE)
    const isActive = ({ Table }: Json) => Table.TableStatus === 'ACTIVE'
    await insist(world, 'DescribeTable', { TableName: NEW_TABLE }, isActive)
  }

  /** The straggler must stop serving, and the status must name it. A lost write is reported first, as the worse fault. */
  #checkLockedOut(): void {
    const [world, driver] = [this.#world, this.#driver]
    const { name } = this.#script.straggler
    const isShown = () =>
      (world.nodes.get(name) ?? world.servers.get(name))?.isUp() === false &&
      this.#outdated().some(what => what.endsWith(`must be upgraded: ${name}`))
    const problems = () => (isShown() ? [] : `${name} is ready, or the status does not name it`)
    try {
      driver.waitForNo('the old process is locked out', () => [problems()].flat(), 500, 20_000)
    } catch (error) {
      this.#history.complaints.push((error as Error).message)
    }
    this.#history.count('item locked out')
  }

  #outdated(): string[] {
    const server = this.#world.servers.get('s0')
    if (!server?.isUp()) return ['s0 is down']
    const { problems } = this.#driver.settle('the status is read', server.status())
    return problems.flatMap(({ reason, what }) => (reason === 'OutdatedProcesses' ? what : []))
  }
}
