/** One region goes back in time while another keeps writing, and then its original returns. */
import { cpSync } from 'node:fs'
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { outdatedOf } from '../../../server/data/model/replication-group.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { TABLES, traitsOf } from '../../../server/ports/metadata/keys.ts'
import { scan } from '../checks/indexes.ts'
import type { Driver } from '../driver.ts'
import { TrueLog } from '../environment/logs.ts'
import { faultOf, inject } from '../faults.ts'
import { keyOf, TABLE } from '../requests.ts'
import type { World } from '../world.ts'
import type { WideNetwork } from './network.ts'
import type { RegionsScript } from './script.ts'

const POLL_MS = 200

/** Whether tombstones are removed between the copy and its start. */
export const hasOldCopy = (seed: number) => randomOf(seed, 20).chance(0.5)

function findingOf({ metadata }: World) {
  const [entry] = metadata.list(TABLES)
  return entry && outdatedOf(JSON.parse(entry.value) as TableRecord)?.kind
}

/** Checks that no region mistakes another fault for an older copy. Returns a function that ends the check. */
export function forbidOutdated(world: World): () => void {
  const changed = () => findingOf(world) && world.defects.push('an intact region was taken for an older copy')
  return world.metadata.watch({ prefix: TABLES, changed })
}

/** Each peer notices a recent copy at its own time, and the region refuses requests until it has compared its items. */
function whenServed<T>(driver: Driver, request: () => T): T {
  let answer: T | undefined
  const refusals = () => {
    try {
      answer = request()
      return []
    } catch (error) {
      if (!String(error).includes('It is fetching the missing writes')) throw error
      return [String(error)]
    }
  }
  driver.waitForNo('the region serves again', refusals, POLL_MS)
  return answer!
}

function stop(world: World): void {
  for (const name of [...world.servers.keys()]) world.killServer(name)
  for (const name of [...world.nodes.keys()]) world.killNode(name, 'end of the process')
}

/** Copies the metadata, the logs and the disks of a stopped region, and returns a function that puts them back. */
function copyOf(world: World, name: string): () => void {
  const { metadata, logs, options } = world
  const puts = metadata.list('').filter(({ key }) => !traitsOf(key).leased)
  const copies = [...logs.logs].map(([id, { first, entries, mark }]) => ({ id, first, entries: [...entries], mark }))
  const disks = Array.from({ length: options.nodes }, (_, i) => world.disk(`n${i}`))
  for (const { folder } of disks) cpSync(folder, `${folder}-${name}`, { recursive: true })
  return () => {
    metadata.revokeAll()
    metadata.entries.clear()
    metadata.commit({ guards: [], puts })
    logs.logs.clear()
    for (const { id, ...log } of copies) logs.logs.set(id, Object.assign(new TrueLog(0), log))
    for (const disk of disks) {
      disk.lose()
      cpSync(`${disk.folder}-${name}`, disk.folder, { recursive: true })
    }
  }
}

export class Rewind {
  readonly #network: WideNetwork
  readonly #drivers: Driver[]
  readonly #script: RegionsScript
  readonly #choices: Random
  readonly #region: number
  readonly #own: Driver
  readonly #others: Driver[]
  /** Whether each item must exist. An item is written once and deleted once, so no clock decides anything. */
  readonly #expected = new Map<string, boolean>()

  constructor(network: WideNetwork, drivers: Driver[], script: RegionsScript) {
    this.#network = network
    this.#drivers = drivers
    this.#script = script
    this.#choices = randomOf(script.seed, 21)
    this.#region = this.#choices.below(drivers.length)
    this.#own = drivers[this.#region]!
    this.#others = drivers.filter(driver => driver !== this.#own)
  }

  run(): void {
    const { world } = this.#own
    const isOld = hasOldCopy(this.#script.seed)
    const doomed = this.#write(this.#choices.pick(this.#drivers))
    this.#converge(this.#drivers)
    const older = this.#replace('older', () => {})
    this.#own.awaitRecovery()
    if (this.#choices.chance(0.4)) this.#split()
    // A region that has written nothing since the copy cannot be recognized by its outbox.
    const writers = this.#choices.chance(0.7) ? this.#drivers : this.#others
    for (const driver of writers) this.#write(driver)
    for (const key of doomed) {
      this.#choices.pick(writers).ask('DeleteItem', { TableName: TABLE, Key: keyOf(key) })
      this.#expected.set(key, false)
    }
    this.#converge(this.#drivers)
    this.#wait(isOld ? 20_000 : 1000)

    const reconnect = this.#cut()
    const original = this.#replace('original', older)
    this.#own.awaitRecovery()
    for (const key of this.#write(this.#own)) this.#expected.set(key, !isOld)
    this.#write(this.#choices.pick(this.#others))
    reconnect()
    if (isOld) {
      this.#own.waitForNo('the old copy stops', () => (findingOf(world) === 'too-old' ? [] : ['it serves']), POLL_MS)
      this.#wait(5000)
    }
    this.#converge(isOld ? this.#others : this.#drivers)
    this.#wait(1000)

    this.#replace('discarded', original)
    this.#write(this.#choices.pick(this.#others))
    this.#converge(this.#drivers)
    this.#write(this.#own)
    this.#converge(this.#drivers)
  }

  /** Restarts the region after `restore`, and returns the copy of what it had before. */
  #replace(name: string, restore: () => void): () => void {
    const { world } = this.#own
    world.trace.note(`the region stops, and its data is kept as "${name}"`)
    stop(world)
    // Its last messages still reach its metadata and its logs.
    this.#wait(1000)
    const copy = copyOf(world, name)
    restore()
    world.endFaults()
    return copy
  }

  #split(): void {
    const { world } = this.#own
    const kind = 'partition split'
    const setup = this.#script.setups[this.#region]!
    const drawn = faultOf(kind).draw({ choices: this.#choices, setup, node: 'n0', other: 'n0', server: 's0' })
    inject(world, { at: 0, ms: 0, kind, ...drawn }, (ms, task) => void world.time.after(ms, task))
    this.#wait(this.#choices.below(3000))
  }

  #cut(): () => void {
    const ends = [...this.#drivers.keys()].flatMap(other => [
      this.#network.disturb('cut', this.#region, other),
      this.#network.disturb('cut', other, this.#region),
    ])
    return () => {
      for (const end of ends) end()
    }
  }

  #write(driver: Driver): string[] {
    return this.#choices.some(1, 4, () => {
      const key = `r${this.#expected.size}`
      whenServed(driver, () => driver.ask('PutItem', { TableName: TABLE, Item: keyOf(key) }))
      this.#expected.set(key, true)
      return key
    })
  }

  #wait(ms: number): void {
    const { time } = this.#own.world
    time.run(() => false, time.now + ms)
  }

  #converge(drivers: Driver[]): void {
    const problemsOf = (driver: Driver) => {
      const { name } = driver.world.options.region!
      const keys = new Set(whenServed(driver, () => scan(driver)).map(item => item.p!.S!))
      const wrong = [...this.#expected].filter(([key, exists]) => keys.has(key) !== exists)
      return wrong.map(([key, exists]) => `${name} ${exists ? 'lacks' : 'has'} ${key}`)
    }
    this.#own.waitForNo('the regions agree around an older copy', () => drivers.flatMap(problemsOf), POLL_MS)
  }
}
