/** Formats ConsumedCapacity as JSON text. */
import type { TableRecord } from '../../../data/model/table.ts'
import type { WriteUnits } from '../../../engine/partition/command.ts'
import { spliceMap } from './splice.ts'

export type CapacityReport = 'INDEXES' | 'TOTAL' | 'NONE'

/** Read or write units of a table and, by name, of its indexes. */
export type Units = WriteUnits

/**
 * Returns one ConsumedCapacity structure, if it was requested.
 * @param given the table name or ARN from the request, which DynamoDB echoes
 * @param kind adds ReadCapacityUnits or WriteCapacityUnits at every level, as transactions do
 */
export function consumedCapacity(
  report: CapacityReport | undefined,
  given: string,
  table: TableRecord,
  units: Units,
  kind?: 'Read' | 'Write',
): string | undefined {
  if (report === undefined || report === 'NONE') return undefined
  let total = units.table
  for (const index of Object.values(units.indexes)) total += index
  const head = `{"TableName":${JSON.stringify(given)},${capacity(total, kind)}`
  if (report === 'TOTAL') return `${head}}`
  const local = indexArms(table.localIndexes, units, kind)
  const global = indexArms(table.globalIndexes, units, kind)
  return (
    `${head},"Table":{${capacity(units.table, kind)}}` +
    (global === undefined ? '' : `,"GlobalSecondaryIndexes":${global}`) +
    (units.vectorBytes === undefined ? '' : `,"VectorIndexes":${vectorArms(units.vectorBytes)}`) +
    (local === undefined ? '}' : `,"LocalSecondaryIndexes":${local}}`)
  )
}

function indexArms(indexes: { name: string }[], units: Units, kind?: 'Read' | 'Write'): string | undefined {
  const touched = indexes.filter(index => Object.hasOwn(units.indexes, index.name))
  if (touched.length === 0) return undefined
  return spliceMap(touched.map(index => [index.name, `{${capacity(units.indexes[index.name]!, kind)}}`]))
}

function vectorArms(bytes: Record<string, number>): string {
  return spliceMap(Object.entries(bytes).map(([name, sum]) => [name, `{"VectorWriteRequestBytes":${decimal(sum)}}`]))
}

function capacity(units: number, kind: 'Read' | 'Write' | undefined): string {
  const text = decimal(units)
  return kind === undefined ? `"CapacityUnits":${text}` : `"CapacityUnits":${text},"${kind}CapacityUnits":${text}`
}

/** A double as DynamoDB prints it: 1 is `1.0`. */
export function decimal(value: number): string {
  return Number.isInteger(value) ? `${value}.0` : String(value)
}
