/** Sends item operations through the fair queue. A request waits in a lane of the first table that it names. */

import type { TableRecord } from '../../data/model/table.ts'
import { PageText } from '../../services/dynamodb/items/page.ts'
import type { Answer, Call, Operation } from '../operation.ts'
import { type FairQueue, QueueLane } from './fair-queue.ts'

type Statement = { Statement?: string }

/** These members of the inputs are read before the handlers have validated them. */
type Input = Statement & {
  TableName?: string
  RequestItems?: Record<string, { length?: number; Keys?: unknown[] } | null>
  TransactItems?: (Record<string, { TableName?: string } | null> | null)[]
  Statements?: (Statement | null)[]
  TransactStatements?: (Statement | null)[]
}

type Paged = 'query' | 'scan' | 'select'
type Kind = 'read' | 'write' | Paged
type Work = { given: string | undefined; kind: Kind; items: number }

/** `pageBytes` is the smoothed size of recent pages, which predicts the cost of the next one. */
type TableLanes = { read: QueueLane; write: QueueLane; scan: QueueLane; pageBytes: Record<Paged, number> }

/** This many items of a batch, or bytes of a page, cost about as much as one small request. */
const ITEMS_PER_COST = 4
const BYTES_PER_COST = 4096
/** Pages of at least this cost are bulk work. */
const BULK_COST = 32
const FIRST_SCAN_BYTES = 512 * 1024
const SMOOTHING = 0.25

const SELECT = /^\s*select\b/i
const STATEMENT_TABLE = /\b(?:from|into|update)\s*(?:"([^"]{1,255})"|(?<=\s)(\w+))/i

const WORK: Record<string, (input: Input) => Work> = {
  GetItem: single('read'),
  PutItem: single('write'),
  UpdateItem: single('write'),
  DeleteItem: single('write'),
  Query: single('query'),
  Scan: single('scan'),
  BatchGetItem: batch('read'),
  BatchWriteItem: batch('write'),
  TransactGetItems: transaction('read'),
  TransactWriteItems: transaction('write'),
  ExecuteStatement: input => statements([input], 'select'),
  BatchExecuteStatement: input => statements(input.Statements, 'read'),
  ExecuteTransaction: input => statements(input.TransactStatements, 'read'),
}

export class QueuedOperations {
  readonly #queue: FairQueue
  readonly #onRefusal: (table: TableRecord, error: Error) => void
  readonly #tables = new WeakMap<TableRecord, TableLanes>()

  constructor(queue: FairQueue, onRefusal: (table: TableRecord, error: Error) => void) {
    this.#queue = queue
    this.#onRefusal = onRefusal
  }

  /** Other operations are returned unchanged, so tables can be managed during an overload. */
  wrap(operation: Operation): Operation {
    const workOf = WORK[operation.name]
    if (!workOf) return operation
    return {
      ...operation,
      handle: (input, call) =>
        this.#run(call, workOf(input as Input), () => Promise.resolve(operation.handle(input, call))),
    }
  }

  #run(call: Call, { given = '', kind, items }: Work, handle: () => Promise<Answer>): Promise<Answer> {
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
      if (answer instanceof PageText) pageBytes[kind] += SMOOTHING * (answer.bytesRead - pageBytes[kind])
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

function single(kind: Kind): (input: Input) => Work {
  return ({ TableName }) => ({ given: TableName, kind, items: 1 })
}

function batch(kind: Kind): (input: Input) => Work {
  return ({ RequestItems = {} }) => ({
    given: Object.keys(RequestItems)[0],
    kind,
    items: Object.values(RequestItems).reduce((sum, part) => sum + ((part?.Keys ?? part)?.length ?? 0), 0),
  })
}

function transaction(kind: Kind): (input: Input) => Work {
  return ({ TransactItems = [] }) => {
    const action = Object.values(TransactItems[0] ?? {}).find(each => typeof each?.TableName === 'string')
    return { given: action?.TableName, kind, items: TransactItems.length }
  }
}

/** The statement is not parsed yet. A wrong guess of its table affects only where it waits. */
function statements(list: (Statement | null)[] = [], readKind: Kind): Work {
  const text = list[0]?.Statement ?? ''
  const [, quoted, plain] = STATEMENT_TABLE.exec(text) ?? []
  return { given: quoted ?? plain, kind: SELECT.test(text) ? readKind : 'write', items: list.length }
}
