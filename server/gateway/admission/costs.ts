/**
 * Estimates the CPU time that a request costs the whole cluster, as a multiple of a small GetItem. An error here shifts
 * the shares of tables and accounts, but not the wait, because the windows follow that.
 */
import type { TableRecord } from '../../data/model/table.ts'
import type { Work } from '../operation.ts'

const READ = { request: 0.75, item: 0.25, bytes: 4096 }
/** Three replicas and three NATS servers handle each write. */
const WRITE = { request: 4, item: 2, bytes: 768 }
/** A transaction has several calls to each partition, and one that writes has several entries too. */
const TRANSACTION = { read: { request: 2, item: 1 }, write: { request: 12, item: 4 } }
/** Each of these adds a part of the cost of a write. */
const COPIES = { globalIndex: 0.6, localIndex: 0.2, stream: 0.3 }
/** The handler refuses a request with more. */
const MAX_ITEMS = 100

type Size = Pick<Work, 'items' | 'isTransaction'>

/** `bytes` includes the rows that a filter drops. */
export function readCost(size: Size, bytes: number): number {
  return Math.round(partOf(READ, size) + bytes / READ.bytes + (size.isTransaction ? partOf(TRANSACTION.read, size) : 0))
}

export function writeCost(size: Size, bytes: number, table: TableRecord | undefined): number {
  const { globalIndexes = [], localIndexes = [], stream } = table ?? {}
  const copies =
    1 +
    globalIndexes.length * COPIES.globalIndex +
    localIndexes.length * COPIES.localIndex +
    (stream ? COPIES.stream : 0)
  const own = copies * (partOf(WRITE, size) + bytes / WRITE.bytes)
  return Math.round(own + (size.isTransaction ? partOf(TRANSACTION.write, size) : 0))
}

/** Jobs write many items at a time, which share their entries. */
export function backgroundCost(items: number): number {
  return items * (WRITE.item + 1)
}

function partOf({ request, item }: { request: number; item: number }, { items }: Size): number {
  return request + item * Math.min(items, MAX_ITEMS)
}
