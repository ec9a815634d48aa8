/**
 * Names the streams, and records which one has each log. The record is a message in the directory stream. Processes that
 * create a log at the same time agree on its stream, because only the first record is stored.
 */
import { LogLost } from '../../log.ts'
import { FIRST_SET, homeOf, type Layout, ONE_SET, tagsOfSet } from '../sets/layout.ts'
import { anchorOf } from '../sets/stream-placer.ts'
import { type Address, anyMessage, type NatsStreams } from '../streams.ts'

export type DirectoryOptions = {
  /** The prefix of streams and subjects, made of letters, digits and dashes. */
  prefix: string
  replicas: number
  /** The number of logs at which a shared stream is full. Only tests and benchmarks set it. */
  logsPerStream?: number
}

/** The name of a shared stream without the prefix, or OWN. */
export type StreamId = string
export const OWN: StreamId = 'own'

/** More logs share more syncs. However, a trim holds up its stream while NATS scans the messages of all its logs. */
const LOGS_PER_STREAM = 128
const DIRECTORY = 'directory'
/** Each stream keeps a message under this name, because an empty one may elect no leader after a power cut. */
const KEEPER = '-'
/** The stream of a zone has the zone in its name. */
const ZONED = /^(r\d+(?:s\d+)?-\d+)-([\w-]+)$/

/** Returns the zone that should lead a shared stream, if it has one. */
export function zoneOf(streamId: StreamId): string | undefined {
  return ZONED.exec(streamId)?.[2]
}

/** Returns a zone's stream with the same number, unless the zone cannot be part of a name. */
function inZone(streamId: StreamId, zone: string): StreamId | undefined {
  const other = `${ZONED.exec(streamId)?.[1] ?? streamId}-${zone}`
  return ZONED.test(other) ? other : undefined
}

/** Returns the sibling of a shared stream in a set of servers. A log moves only among siblings. */
export function inSet(streamId: StreamId, set: number): StreamId {
  return streamId.replace(/^(r\d+)(s\d+)?/, set === FIRST_SET ? '$1' : `$1s${set}`)
}

export class Directory {
  /** The sets of servers on which new streams are placed. */
  layout: Layout = ONE_SET
  readonly #streams: NatsStreams
  readonly #options: DirectoryOptions
  /** The shared streams of each zone and set before this number were full when they were last asked. */
  readonly #withRoom = new Map<string, number>()
  #isCreated = false

  constructor(streams: NatsStreams, options: DirectoryOptions) {
    this.#streams = streams
    this.#options = options
  }

  address(streamId: StreamId, log: string): Address {
    const { prefix } = this.#options
    if (streamId === OWN) return { stream: `${prefix}-${log}`, subject: `${prefix}.log.${log}` }
    return { stream: `${prefix}-log-${streamId}`, subject: `${prefix}.log.${streamId}.${log}` }
  }

  /** Returns the placement of a new stream. With one set of servers, it has none. */
  tagsOf(address: Address): string[] | undefined {
    const { sets } = this.layout
    return sets.length > 1 ? tagsOfSet(homeOf(address, this.#options.prefix, sets)) : undefined
  }

  /** Returns a subject of an idle stream in each set of servers. Nobody reads its messages. */
  idleAddresses(): Address[] {
    const { prefix } = this.#options
    return this.layout.sets.map(set => (set === FIRST_SET ? this.address(DIRECTORY, KEEPER) : anchorOf(set, prefix)))
  }

  /** Returns the recorded stream of a log. A log in its own stream need not have a record. */
  async find(log: string): Promise<StreamId | undefined> {
    const message = await this.#streams.last(this.address(DIRECTORY, log)).catch(unlessLost)
    return message && Buffer.from(message.data).toString()
  }

  /** Asks every shared stream for a log whose record may be lost, and records the answer. */
  async search(log: string): Promise<StreamId | undefined> {
    for (const streamId of await this.shared()) {
      const address = this.address(streamId, log)
      if (!(await anyMessage(this.#streams, address, this.#streams.last(address)).catch(unlessLost))) continue
      await this.record(log, streamId)
      return streamId
    }
    return undefined
  }

  /** Records a stream unless the log has one, and returns the one that counts. */
  async claim(log: string, streamId: StreamId): Promise<StreamId> {
    const recorded = (await this.#put(log, streamId, true)) ? streamId : await this.find(log)
    if (recorded === undefined) throw new Error(`the record of ${log} cannot be read`)
    return recorded
  }

  async record(log: string, streamId: StreamId): Promise<void> {
    await this.#put(log, streamId, false)
  }

  /** Deletes a log from its shared stream, and then its record. */
  async remove(log: string): Promise<void> {
    const streamId = await this.find(log)
    if (streamId === undefined) return
    if (streamId !== OWN) await this.#purgeTraces(streamId, log)
    for (const each of streamId === OWN ? [DIRECTORY] : [streamId, DIRECTORY]) {
      const { stream, subject } = this.address(each, log)
      await this.#streams.purge(stream, { subject })
    }
    this.#withRoom.clear()
  }

  /** Moves leave fences and entries in the siblings of a stream. */
  async #purgeTraces(streamId: StreamId, log: string): Promise<void> {
    const first = inSet(streamId, FIRST_SET)
    for (const other of await this.shared()) {
      if (other === streamId || inSet(other, FIRST_SET) !== first) continue
      const address = this.address(other, log)
      if (await this.#streams.last(address).catch(unlessLost))
        await this.#streams.purge(address.stream, { subject: address.subject })
    }
  }

  /** Returns the first shared stream of a zone and a set that is not full, and creates it if necessary. */
  async withRoom(zone: string | undefined, set = FIRST_SET): Promise<StreamId> {
    const { replicas, logsPerStream = LOGS_PER_STREAM } = this.#options
    const key = `${set} ${zone ?? ''}`
    for (let number = this.#withRoom.get(key) ?? 0; ; this.#withRoom.set(key, ++number)) {
      const plain = inSet(`r${replicas}-${number}`, set)
      const streamId = (zone && inZone(plain, zone)) || plain
      const subjects = await this.ensure(streamId)
      if (subjects <= logsPerStream) return streamId
    }
  }

  /** Creates a shared stream if it does not exist, and returns the number of its subjects. */
  async ensure(streamId: StreamId): Promise<number> {
    const address = this.address(streamId, '*')
    const state = await this.#streams.state(address.stream)
    if (state && state.subjects > 0) return state.subjects
    const { replicas } = this.#options
    const shape = { ...address, replicas, keepsOnlyLast: streamId === DIRECTORY, tags: this.tagsOf(address) }
    if (!state) await this.#streams.create(shape)
    const keeper = { data: new Uint8Array(), expects: { of: 'subject' as const, last: 0 } }
    const receipt = await this.#streams.publish(this.address(streamId, KEEPER), keeper)
    if (receipt.kind === 'unknown') throw new Error(receipt.reason)
    return 1
  }

  /** Lists the logs that exist. If a shared stream does not answer, all recorded logs count as existing. */
  async logs(): Promise<string[]> {
    const { prefix } = this.#options
    const own = (await this.#streams.names(`${prefix}.log.*`)).map(stream => stream.slice(prefix.length + 1))
    const logsOf = async (streamId: StreamId) => {
      const { stream, subject } = this.address(streamId, '')
      return (await this.#streams.subjects(stream)).map(each => each.slice(subject.length))
    }
    const shared = await Promise.all(
      (await this.shared()).map(streamId => logsOf(streamId).catch(() => logsOf(DIRECTORY))),
    )
    return [...new Set([...own, ...shared.flat()])].filter(log => !log.startsWith(KEEPER))
  }

  /** Lists the shared streams. */
  async shared(): Promise<StreamId[]> {
    const { stream, subject } = this.address('*', '*')
    const names = await this.#streams.names(subject)
    return names.map(name => name.slice(stream.length - 1)).filter(streamId => streamId !== DIRECTORY)
  }

  /** Returns false if `isFirst` is set and the log has a record. */
  async #put(log: string, streamId: StreamId, isFirst: boolean): Promise<boolean> {
    if (!this.#isCreated) await this.ensure(DIRECTORY)
    const expects = isFirst ? { of: 'subject' as const, last: 0 } : undefined
    const receipt = await this.#streams.publish(this.address(DIRECTORY, log), { data: Buffer.from(streamId), expects })
    this.#isCreated = receipt.kind !== 'unknown'
    if (receipt.kind === 'unknown') throw new Error(receipt.reason)
    return receipt.kind === 'stored'
  }
}

function unlessLost(error: unknown): undefined {
  if (!(error instanceof LogLost)) throw error
}
