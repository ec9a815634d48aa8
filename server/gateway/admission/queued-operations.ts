/** Sends item operations through the fair queue. A request waits in a lane of the first table that it names. */

import type { TableRecord } from '../../data/model/table.ts'
import { type Answer, type Call, JsonText, type Work } from '../operation.ts'
import { type FairQueue, QueueLane } from './fair-queue.ts'

type Paged = Exclude<Work['kind'], 'read' | 'write'>

/** `pageBytes` is the smoothed size of recent pages, which predicts the cost of the next one. */
type TableLanes = { read: QueueLane; write: QueueLane; scan: QueueLane; pageBytes: Record<Paged, number> }

/** This many items of a batch, or bytes of a page, cost about as much as one small request. */
const ITEMS_PER_COST = 4
const BYTES_PER_COST = 4096
/** Pages of at least this cost are bulk work. */
const BULK_COST = 32
const FIRST_SCAN_BYTES = 512 * 1024
const SMOOTHING = 0.25

export class QueuedOperations {
  readonly #queue: FairQueue
  readonly #onRefusal: (table: TableRecord, error: Error) => void
  readonly #tables = new WeakMap<TableRecord, TableLanes>()

  constructor(queue: FairQueue, onRefusal: (table: TableRecord, error: Error) => void) {
    this.#queue = queue
    this.#onRefusal = onRefusal
  }

  run(call: Call, { table: given = '', kind, items }: Work, handle: () => Promise<Answer>): Promise<Answer> {
    const { tables } = call.database
    const table = tables.find(given) ?? tables.find(given.slice(given.lastIndexOf('/') + 1))
    if (!table) return handle()
    const lanes = this.#lanesOf(table)
    const refused = (error: Error) => {
      call.meter.touched(table)
      this.#onRefusal(table, error)
    }
    if (kind === 'read' || kind === 'write')
      return this.#queue.run(lanes[kind], 1 + Math.floor(Math.min(items, 100) / ITEMS_PER_COST), handle, refused)
    const { pageBytes } = lanes
    const cost = 1 + Math.floor(pageBytes[kind] / BYTES_PER_COST)
    return this.#queue.run(cost >= BULK_COST ? lanes.scan : lanes.read, cost, handle, refused).then(answer => {
      if (answer instanceof JsonText && answer.bytesRead !== undefined)
        pageBytes[kind] += SMOOTHING * (answer.bytesRead - pageBytes[kind])
      return answer
    })
  }

  #lanesOf(table: TableRecord): TableLanes {
    let lanes = this.#tables.get(table)
    if (lanes) return lanes
    const pageBytes = { query: 0, scan: FIRST_SCAN_BYTES, select: 0 }
    lanes = { read: new QueueLane('point'), write: new QueueLane('point'), scan: new QueueLane('scan'), pageBytes }
    this.#tables.set(table, lanes)
    return lanes
  }
}
