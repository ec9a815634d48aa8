/**
 * Names the streams, and records which one has each log. The record is a message in the directory stream. Processes that
 * create a log at the same time agree on its stream, because only the first record is stored.
 */
import { LogLost } from '../../log.ts'
import type { Address, Streams } from '../streams.ts'

export type DirectoryOptions = {
  /** The prefix of streams and subjects, made of letters, digits and dashes. */
  prefix: string
  replicas: number
  /** The number of logs at which a shared stream is full. Only tests and benchmarks set it. */
  logsPerStream?: number
}

/** The name of a shared stream without the prefix, or OWN. */
export type Home = string
export const OWN: Home = 'own'

/** More logs share more syncs. However, a trim holds up its stream while NATS scans the messages of all its logs. */
const LOGS_PER_STREAM = 128
const DIRECTORY = 'directory'
/** Each stream keeps a message under this name, because an empty one may elect no leader after a power cut. */
const KEEPER = '-'
/** The stream of a zone has the zone in its name. */
const ZONED = /^(r\d+-\d+)-([\w-]+)$/

/** Returns the zone that should lead a shared stream, if it has one. */
export function zoneOf(home: Home): string | undefined {
  return ZONED.exec(home)?.[2]
}

/** Returns a zone's stream with the same number, unless the zone cannot be part of a name. */
function inZone(home: Home, zone: string): Home | undefined {
  const other = `${ZONED.exec(home)?.[1] ?? home}-${zone}`
  return ZONED.test(other) ? other : undefined
}

export class Directory {
  readonly #streams: Streams
  readonly #options: DirectoryOptions
  /** The shared streams of each zone before this number were full when they were last asked. */
  readonly #withRoom = new Map<string | undefined, number>()
  #isCreated = false

  constructor(streams: Streams, options: DirectoryOptions) {
    this.#streams = streams
    this.#options = options
  }

  address(home: Home, log: string): Address {
    const { prefix } = this.#options
    if (home === OWN) return { stream: `${prefix}-${log}`, subject: `${prefix}.log.${log}` }
    return { stream: `${prefix}-log-${home}`, subject: `${prefix}.log.${home}.${log}` }
  }

  /** Returns where version 0.3 kept a log's entries during a bypass. */
  spareAddress(home: Home, log: string): Address {
    return this.address(home, KEEPER + log)
  }

  /** Returns the recorded home of a log. Logs of earlier versions have no record. */
  async find(log: string): Promise<Home | undefined> {
    const message = await this.#streams.last(this.address(DIRECTORY, log)).catch(unlessLost)
    return message && Buffer.from(message.data).toString()
  }

  /** Asks every shared stream for a log whose record may be lost, and records the answer. */
  async search(log: string): Promise<Home | undefined> {
    for (const home of await this.#shared()) {
      if (!(await this.#streams.last(this.address(home, log)).catch(unlessLost))) continue
      await this.record(log, home)
      return home
    }
    return undefined
  }

  /** Records a home unless the log has one, and returns the one that counts. */
  async claim(log: string, home: Home): Promise<Home> {
    const recorded = (await this.#put(log, home, true)) ? home : await this.find(log)
    if (recorded === undefined) throw new Error(`the record of ${log} cannot be read`)
    return recorded
  }

  async record(log: string, home: Home): Promise<void> {
    await this.#put(log, home, false)
  }

  /** Deletes a log from its shared stream, and then its record. */
  async remove(log: string): Promise<void> {
    const home = await this.find(log)
    if (home === undefined) return
    if (zoneOf(home) !== undefined) await this.#purgeSpares(home, log)
    for (const each of home === OWN ? [DIRECTORY] : [home, DIRECTORY]) {
      const { stream, subject } = this.address(each, log)
      await this.#streams.purge(stream, { subject })
    }
    this.#withRoom.clear()
  }

  /** A crash of version 0.3 can have left copies of entries there. */
  async #purgeSpares(home: Home, log: string): Promise<void> {
    for (const other of await this.#shared()) {
      if (other === home || inZone(other, zoneOf(home)!) !== home) continue
      const address = this.spareAddress(other, log)
      if (await this.#streams.last(address).catch(unlessLost))
        await this.#streams.purge(address.stream, { subject: address.subject })
    }
  }

  /** Returns a zone's first shared stream that is not full, and creates it if necessary. */
  async withRoom(zone: string | undefined): Promise<Home> {
    const { replicas, logsPerStream = LOGS_PER_STREAM } = this.#options
    for (let number = this.#withRoom.get(zone) ?? 0; ; this.#withRoom.set(zone, ++number)) {
      const plain = `r${replicas}-${number}`
      const home = (zone && inZone(plain, zone)) || plain
      const subjects = await this.ensure(home)
      if (subjects <= logsPerStream) return home
    }
  }

  /** Creates a shared stream if it does not exist, and returns the number of its subjects. */
  async ensure(home: Home): Promise<number> {
    const address = this.address(home, '*')
    const state = await this.#streams.state(address.stream)
    if (state && state.subjects > 0) return state.subjects
    const { replicas } = this.#options
    if (!state) await this.#streams.create({ ...address, replicas, keepsOnlyLast: home === DIRECTORY })
    const keeper = { data: new Uint8Array(), expects: { of: 'subject' as const, last: 0 } }
    const receipt = await this.#streams.publish(this.address(home, KEEPER), keeper)
    if (receipt.kind === 'unknown') throw new Error(receipt.reason)
    return 1
  }

  /** Lists the logs that exist. If a shared stream does not answer, all recorded logs count as existing. */
  async logs(): Promise<string[]> {
    const { prefix } = this.#options
    const own = (await this.#streams.names(`${prefix}.log.*`)).map(stream => stream.slice(prefix.length + 1))
    const logsOf = async (home: Home) => {
      const { stream, subject } = this.address(home, '')
      return (await this.#streams.subjects(stream)).map(each => each.slice(subject.length))
    }
    const shared = await Promise.all((await this.#shared()).map(home => logsOf(home).catch(() => logsOf(DIRECTORY))))
    return [...new Set([...own, ...shared.flat()])].filter(log => !log.startsWith(KEEPER))
  }

  async #shared(): Promise<Home[]> {
    const { stream, subject } = this.address('*', '*')
    const names = await this.#streams.names(subject)
    return names.map(name => name.slice(stream.length - 1)).filter(home => home !== DIRECTORY)
  }

  /** Returns false if `isFirst` is set and the log has a record. */
  async #put(log: string, home: Home, isFirst: boolean): Promise<boolean> {
    if (!this.#isCreated) await this.ensure(DIRECTORY)
    const expects = isFirst ? { of: 'subject' as const, last: 0 } : undefined
    const receipt = await this.#streams.publish(this.address(DIRECTORY, log), { data: Buffer.from(home), expects })
    this.#isCreated = receipt.kind !== 'unknown'
    if (receipt.kind === 'unknown') throw new Error(receipt.reason)
    return receipt.kind === 'stored'
  }
}

function unlessLost(error: unknown): undefined {
  if (!(error instanceof LogLost)) throw error
}
