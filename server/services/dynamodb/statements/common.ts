/** The input members and the capacity report that PartiQL operations share. */
import { addUnits, noUnits } from '../../../data/capacity/units.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { attributeValue, list, required, string } from '../../../gateway/shape/shape.ts'
import type { TableUnits } from '../items/batch.ts'
import type { Units } from '../items/consumed.ts'

export const statement = required(string({ min: 1, max: 8192, inCodePoints: true }))

/** Values for the `?` of a statement, in their order. */
export const parameters = list({ ...attributeValue, isParameter: true }, { min: 1 })

export const MISPLACED_EXISTS = 'EXISTS can only be used in ExecuteTransaction write requests.'

export type Consumption = { given: string; table: TableRecord; units: Units }

/** Sums the consumed capacity per table, in the order in which the tables first appear. */
export function unitsByTable(consumptions: Consumption[]): TableUnits[] {
  const tableUnits = new Map<string, TableUnits>()
  for (const { given, table, units } of consumptions) {
    const sum = tableUnits.get(table.id) ?? { given, table, units: noUnits() }
    tableUnits.set(table.id, sum)
    addUnits(sum.units, units)
  }
  return [...tableUnits.values()]
}
