/** Generates the log entries of one partition, which change every table of its store. */

import type { Random } from '../../scripts/harness/random.ts'
import type { TableSchema } from '../../server/data/model/schema.ts'
import type { Effect, EntryBody, IndexChange } from '../../server/engine/partition/entry.ts'
import type { TransactionStep } from '../../server/engine/partition/transaction-steps.ts'
import { sequenceOf } from '../../server/engine/store/changes.ts'
import type { Image } from '../../server/engine/store/rows.ts'
import { INDEXED, partitionSchema } from '../unit/partition/fixtures.ts'

const START = 1_800_000_000_000
const VIEW_TYPES = ['KEYS_ONLY', 'NEW_IMAGE', 'OLD_IMAGE', 'NEW_AND_OLD_IMAGES'] as const
/** Their order in UTF-8 differs from that in UTF-16, and some are prefixes of others. */
const NAMES = ['a', 'a1', 'a-', 'é', '\uffff', '😀']
const EXPIRIES = [null, 0, -5, 1_800_000_000, 2 ** 32, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER]

export class RandomEntries {
  readonly #random: Random
  /** The sizes of the rows, by table and key. */
  readonly #sizes = new Map<string, number>()
  readonly #prepared = new Set<string>()
  readonly #decided = new Set<string>()
  #table: TableSchema = INDEXED
  #position = 0
  #trimmed = 0

  constructor(random: Random) {
    this.#random = random
  }

  next(): EntryBody {
    const random = this.#random
    this.#position += 1
    if (this.#position === 1) return this.#schema()
    return random.weighted<() => EntryBody>([
      [30, () => this.#write()],
      [2, () => this.#schema()],
      [1, () => this.#trim()],
      [1, () => ({ kind: 'epoch', node: 'n' })],
      [1, () => ({ kind: 'backfill', index: random.pick(NAMES), rows: [], cursor: this.#cursor() })],
      [1, () => ({ kind: 'expiries', rows: [{ key: this.#key(), expires: 7 }], cursor: this.#cursor() })],
      [2, () => ({ kind: 'collect', tombstonesBefore: this.#earlier(), outboxBefore: this.#earlier() })],
      [2, () => ({ kind: 'feed', source: random.pick(NAMES), position: this.#position, effects: [this.#effect()] })],
    ])()
  }

  #schema(): EntryBody {
    const random = this.#random
    const table = { ...this.#table }
    const stream = { label: random.pick(NAMES), viewType: random.pick(VIEW_TYPES) }
    if (random.chance(0.7)) table.stream = random.chance(0.8) ? stream : undefined
    if (random.chance(0.4)) table.timeToLive = random.pick(['a', 'b', undefined])
    if (random.chance(0.4))
      table.replica = random.chance(0.8) ? { id: random.pick(['x', 'y']), departures: 0 } : undefined
    this.#table = table
    return { kind: 'schema', schema: partitionSchema(table), time: START + this.#position }
  }

  #trim(): EntryBody {
    const random = this.#random
    this.#trimmed = random.between(this.#trimmed, this.#position - 1)
    const streams = [random.pick(NAMES)].filter(label => label !== this.#table.stream?.label)
    return { kind: 'trim', upTo: sequenceOf(this.#trimmed, 1), streams }
  }

  #write(): EntryBody {
    const random = this.#random
    const effects = random.some(0, 3, () => this.#effect())
    const hasOldImages = random.chance(0.5)
    for (const effect of this.#table.stream ? effects : []) {
      effect.recorded = random.pick(['request', 'service'] as const)
      if (hasOldImages && effect.before !== undefined) effect.old = { start: 0, end: 0, text: '{}' }
    }
    // The clocks of leaders differ.
    const time = START + this.#position + random.below(20)
    return { kind: 'write', time, effects, steps: random.some(0, 3, () => this.#step()) }
  }

  #effect(): Effect {
    const random = this.#random
    const { timeToLive, replica } = this.#table
    const key = this.#key()
    const image = random.chance(0.7) ? this.#image() : undefined
    const local = random.some(0, 2, () => this.#localChange())
    const effect: Effect = { key, image, before: this.#replace('items', key, image), local, global: [] }
    if (timeToLive) effect.expires = image ? random.pick(EXPIRIES) : null
    if (replica) {
      const stamp = { time: 1000 * this.#earlier(), origin: random.pick([replica.id, 'other']) }
      effect.stamp = image ? stamp : { ...stamp, deletedAt: this.#earlier() }
    }
    return effect
  }

  #localChange(): IndexChange {
    const index = this.#random.below(2)
    const key = this.#key()
    const size = this.#random.chance(0.3) ? this.#replace(index, key, undefined) : undefined
    if (size !== undefined) return { index, remove: { key, size } }
    const image = this.#image()
    return { index, put: { key, image, before: this.#replace(index, key, image) } }
  }

  /** Returns the size of the replaced row. */
  #replace(table: string | number, key: Buffer, image: Image | undefined): number | undefined {
    const name = `${table} ${key.toString('hex')}`
    const before = this.#sizes.get(name)
    if (image) this.#sizes.set(name, image.size)
    else this.#sizes.delete(name)
    return before
  }

  /** There are few names, so the rows with the highest numbers are often deleted or replaced. */
  #step(): TransactionStep {
    const random = this.#random
    const transaction = random.pick(NAMES)
    const kind = random.pick(['prepare', 'decide', 'token', 'forget'] as const)
    if (kind === 'prepare') {
      if (this.#prepared.delete(transaction)) return { kind: 'resolve', transaction }
      this.#prepared.add(transaction)
      const locks = random.some(1, 3, n => ({
        key: Buffer.of(3 - n, 0),
        changes: random.chance(0.5),
        image: random.chance(0.5) ? this.#image() : undefined,
      }))
      return { kind, transaction, ticket: '1.2', home: 'home', locks }
    }
    if (kind === 'token')
      return { kind, token: transaction, request: 'hash', expires: this.#earlier(), units: [0.5, 2] }
    if (kind === 'decide' && !this.#decided.has(transaction)) {
      this.#decided.add(transaction)
      const participants = random.some(0, 2, n => ({ partition: `p${n}`, ticket: '3.4' }))
      return { kind, transaction, outcome: random.pick(['committed', 'aborted'] as const), time: START, participants }
    }
    this.#decided.delete(transaction)
    const tokens = random.some(0, 3, () => random.pick(NAMES))
    return { kind: 'forget', time: this.#earlier(), transactions: [transaction], tokens }
  }

  #key(): Buffer {
    const random = this.#random
    return Buffer.of(random.pick([0, 0xfe]), 0, 0, 0, ...random.some(0, 2, () => random.pick([0, 1, 0xff])))
  }

  #cursor(): Buffer | undefined {
    return this.#random.chance(0.5) ? this.#key() : undefined
  }

  #image(): Image {
    const text = this.#random.pick(NAMES).repeat(this.#random.pick([1, 1, 1, 1, 30, 1500, 12_000]))
    return { json: JSON.stringify({ a: { S: text } }), size: 1 + Buffer.byteLength(text) }
  }

  #earlier(): number {
    return START + this.#position - this.#random.below(30)
  }
}
