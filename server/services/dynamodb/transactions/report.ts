/** Reports the capacity that a transaction consumed. */
import { addUnits, noUnits } from '../../../data/capacity/units.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { WriteUnits } from '../../../engine/partition/command.ts'
import type { Call } from '../../../gateway/operation.ts'
import { type CapacityReport, consumedCapacity, type Units } from '../items/consumed.ts'
import { spliceList } from '../items/splice.ts'

/** `given` is the table name or ARN from the request. */
type ActionUnits = { given: string; table: TableRecord; units: WriteUnits }

/** Records the consumed units in the metrics, and returns the ConsumedCapacity list if it was requested. */
export function transactCapacity(
  call: Call,
  report: CapacityReport | undefined,
  actionUnits: ActionUnits[],
  kind: 'Read' | 'Write',
): string | undefined {
  const tables = new Map<string, ActionUnits & { units: Units }>()
  for (const { given, table, units } of actionUnits) {
    const known = tables.get(table.id)
    const sum = known?.units ?? noUnits()
    if (!known) tables.set(table.id, { given, table, units: sum })
    // A transaction doubles the units of the table, but not those of its indexes.
    addUnits(sum, { ...units, table: 2 * units.table })
  }
  for (const { table, units } of tables.values()) {
    if (kind === 'Read') call.meter.consumedRead(table, units)
    else call.meter.consumedWrite(table, units)
  }
  if (report === undefined || report === 'NONE') return undefined
  const oldestFirst = [...tables.values()].sort((a, b) => a.table.createdAt - b.table.createdAt)
  return spliceList(oldestFirst.map(({ given, table, units }) => consumedCapacity(report, given, table, units, kind)!))
}
