/** The parts that read a loaded store back and complete it. Those of the table also send the rows of its global indexes. */
import type { Part } from '../../../cluster/jobs/parallel/records.ts'
import type { TableSchema } from '../../../data/model/schema.ts'
import { type PartitionSlice, schemaOf, type TableRecord } from '../../../data/model/table.ts'
import { globalIndexes } from '../../../engine/partition/schema.ts'
import { addTotals, type Totals } from '../../../engine/store/foreign-rows.ts'
import type { DepsWith } from '../deps.ts'
import { beginCopies } from './copies.ts'
import type { LoadPlan } from './plan.ts'
import { callBuilder, RowSender } from './row-sender.ts'

export const READ_TABLE = 'read-table'
export const READ_INDEXES = 'read-indexes'

/** It describes the rows before `next`, which is absent after the last one. The digest is a decimal number. */
export type ReadState = { next?: string; totals: Totals; digest: string }

type ReadPart = Part<LoadPlan, ReadState>

export function indexSlicesOf({ globalIndexes }: TableRecord): PartitionSlice[] {
  return globalIndexes.flatMap(({ partitions }) => partitions)
}

export function readTableStore(part: ReadPart, deps: DepsWith<'leaders'>): Promise<ReadState> {
  const { table } = part.plan
  return completeStore(part, deps, table.partitions[part.number]!, schemaOf(table))
}

export function readIndexStore(part: ReadPart, deps: DepsWith<'leaders'>): Promise<ReadState> {
  return completeStore(part, deps, indexSlicesOf(part.plan.table)[part.number]!)
}

/** Errors: those of `RowSender`. */
async function completeStore(part: ReadPart, deps: DepsWith<'leaders'>, slice: PartitionSlice, table?: TableSchema) {
  const sender = new RowSender(part, deps)
  const slicesOf = ({ id }: { id: string }) => part.plan.table.globalIndexes.find(index => index.id === id)!.partitions
  const routes = table ? globalIndexes(table).map(slicesOf) : []
  let { state } = part
  while (!state || state.next !== undefined) {
    const after = state?.next
    const page = await sender.write(slice.id, (stores, store) => stores.readBack({ ...store, after, table }))
    let at = 0
    for (const [number, slices] of routes.entries())
      await sender.addTo(slices, page.bytes.subarray(at, (at += page.lengths[number]!)))
    const { next, hash = slice.to } = page
    const digest = String(BigInt(state?.digest ?? 0) + BigInt(page.digest))
    state = { next, totals: addTotals(page.totals, state?.totals ?? []), digest }
    if (next !== undefined && !part.isSaveDue()) continue
    await sender.sync()
    await part.save(state, (hash - slice.from) / (slice.to - slice.from))
  }
  const { totals } = state
  await callBuilder(part, deps, slice.id, (stores, store) => stores.complete({ ...store, totals }))
  await beginCopies(part, deps, slice.id)
  return state
}
