/** Lists the columns of a partition file that hold item data, and are therefore encrypted. */
import type { AnyTable } from './layout/layout.ts'

export type ColumnValue = null | bigint | number | string | Uint8Array

/** A ciphertext is bound to its table, its column, and the values of `key` and `bound` in its row (INV-E3). */
export type EncryptedTable = { table: AnyTable; key: string[]; bound: string[]; columns: string[] }

/** A cell is named by its table, its column, and the values of `key` and `bound`. */
export type Cell = [table: string, column: string, ...values: ColumnValue[]]

export const ENCRYPTED_TABLES: EncryptedTable[] = [
  { table: 'item', key: ['key'], bound: ['size'], columns: ['image'] },
  { table: 'local_index', key: ['number', 'key'], bound: ['size'], columns: ['image'] },
  { table: 'lock', key: ['tx', 'key'], bound: ['size'], columns: ['image'] },
  { table: 'change', key: ['sequence'], bound: ['key'], columns: ['old_image', 'new_image'] },
  { table: 'changed_entry', key: ['last'], bound: [], columns: ['bytes'] },
  { table: 'tail', key: ['position'], bound: [], columns: ['bytes'] },
]

export function cellOf(
  { table, key, bound }: EncryptedTable,
  column: string,
  read: (name: string) => ColumnValue,
): Cell {
  return [table, column, ...key.map(read), ...bound.map(read)]
}
