/** A fake bus and a fake leader. */
import type { Clock } from '../../../server/base/clock.ts'
import type { StreamRecord } from '../../../server/cluster/state/tables/table-streams.ts'
import type { ChangeRow, ChangesRequest } from '../../../server/engine/partition/command.ts'
import type { BusMessage, ChangeBus, StreamSize } from '../../../server/services/streams/publish/bus.ts'
import { recordOf } from '../operator/tables.ts'
import { item, put } from '../partition/fixtures.ts'

/** A UUID's first digits are enough. */
export const PARTITION = '0123456789abcdef'

const TABLE = recordOf('orders', {
  attributeDefinitions: [
    { AttributeName: 'p', AttributeType: 'S' },
    { AttributeName: 's', AttributeType: 'N' },
  ],
  keySchema: [
    { AttributeName: 'p', KeyType: 'HASH' },
    { AttributeName: 's', KeyType: 'RANGE' },
  ],
  partitions: [{ id: PARTITION, from: 0, to: 2 ** 32 }],
})

/** Of the leader's changes. */
export const STREAM: StreamRecord = {
  ...{ table: TABLE, keySchema: TABLE.keySchema, partitions: TABLE.partitions },
  ...{ label: '2026-01-01T00:00:00.000', viewType: 'NEW_IMAGE', status: 'ENABLED' },
}

/** A bus of one channel. */
export class Bus implements ChangeBus {
  readonly maxBytes = undefined
  messages: BusMessage[] = []
  isAway = false
  asked = 0
  last = async () => {
    this.asked += 1
    if (this.isAway) throw new Error('away')
    const last = this.messages.at(-1)
    return last && { place: this.messages.length, id: last.id }
  }
  appends = 0
  append = async (_: unknown, messages: BusMessage[], after: number) => {
    if (this.isAway || after !== this.messages.length) throw new Error('refused')
    this.appends += 1
    this.messages.push(...messages)
    return this.messages.length
  }
  /** Messages before this time have been removed. */
  since = async (): Promise<number | undefined> => undefined
  sizes = async (): Promise<StreamSize[]> => []
  firstKept: ChangeBus['firstKept'] = async () => undefined
  markGaps: ChangeBus['markGaps'] = async (_stream, due) => due
  trim: ChangeBus['trim'] = async () => {}
  gaps: ChangeBus['gaps'] = async () => []
  remove = async () => {}
  close = async () => {}
}

/** A leader with changes. */
export class Leader {
  leads = true
  readonly #clock: Clock
  readonly rows: ChangeRow[] = []
  #next = Promise.withResolvers<void>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  readonly changes = {
    read: ({ from, limit }: ChangesRequest) => {
      const next = BigInt(this.rows.length + 1)
      const rows = this.rows.filter(({ sequence }) => sequence >= from).slice(0, limit)
      const resume = rows.length > 0 ? rows.at(-1)!.sequence + 1n : from > next ? from : next
      return { since: 1n, until: undefined, trimmed: 0n, next, rows, resume }
    },
    nextEntry: () => this.#next.promise,
  }

  write(more: Partial<ChangeRow> = {}): void {
    const n = this.rows.length + 1
    const { key, item: image } = { key: put(item('a', n)).key, item: JSON.stringify(item('a', n)) }
    const sizes = { before: undefined, after: 10, oldImage: undefined, newImage: image }
    this.rows.push({ sequence: BigInt(n), time: this.#clock.now(), byService: false, key, ...sizes, ...more })
    this.#next.resolve()
    this.#next = Promise.withResolvers()
  }
}
