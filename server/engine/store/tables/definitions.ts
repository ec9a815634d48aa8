/**
 * The tables of a partition, apart from the items and local indexes (item-table.ts). A row is an array of its columns.
 * The names and the order of the columns are those of the released SQLite files, because digests and ciphertexts depend
 * on them. A new column comes last, and ../../../migrations/sqlite/ must not look for it.
 */
import { RESIDENT } from '../engines/engine.ts'

export type Value = null | bigint | number | string | Uint8Array

/** A value in clear text, or its ciphertext. */
export type Stored = string | Uint8Array

/** The rows are also stored under these columns, unless one of them is null. */
export type IndexDefinition = { prefix: string; key: number[] }

export type Definition = {
  /** All keys begin with this. Tables under RESIDENT are small, and are also kept in memory. */
  prefix: string
  columns: string[]
  /** The number of columns in the primary key, which come first. */
  keyColumns: number
  index?: IndexDefinition
  /** The key is a growing number. The table knows its highest one, and how many rows it has. */
  isNumbered?: true
  /**
   * `clear` empties the table at once, and leaves its rows to a background task. With `in children`, only the child of a
   * split may be cleared, because earlier formats would not find the later rows.
   */
  isClearable?: true | 'in children'
  /** The key is that of an item, so ranges are clamped to the store's own hashes. */
  isByItem?: true
  /** The columns that hold item data. A ciphertext is bound to its row's key and to the columns `bound` (INV-E3). */
  encrypted?: { columns: string[]; bound: string[] }
}

/** In a table with hidden keys, the row also has the JSON of the key attributes. */
type Change = [
  sequence: bigint,
  time: number,
  byService: number,
  key: Uint8Array,
  before: number | null,
  after: number | null,
  oldImage: Stored | null,
  newImage: Stored | null,
]

export type Rows = {
  /** What the store keeps about itself. Unlike the other tables, it may differ between replicas. */
  setting: [name: string, value: string]
  /** `times` are `time` and `steppedBackAt`, as far as the state has them. */
  state: [position: number, chain: string, epoch: number, items: number, bytes: number, ...times: number[]]
  local_statistics: [number: number, items: number, bytes: number]
  consumed: [source: string, position: number]
  document: [name: string, value: string]
  stream: [label: string, since: bigint, until: bigint | null, endedAt: number | null]
  prepared: [transaction: string, ticket: string, home: string]
  lock: [transaction: string, key: Uint8Array, changes: number, image: Stored | null, size: number | null]
  decision: [number: number, transaction: string, outcome: string, time: number, participants: string]
  token: [number: number, token: string, request: string, expires: number, units: string]
  /** An entry's stream records are stored either as rows of `change`, or as the entry itself in `changed_entry`. */
  change: Change | [...Change, keys: Stored]
  changed_entry: [last: bigint, time: number, oldImages: number, newImages: number, bytes: Uint8Array]
  /** The time is in epoch seconds. */
  expiry: [key: Uint8Array, time: number]
  stamp: [key: Uint8Array, time: number, origin: string, deletedAt: number | null]
  outbox: [last: number, time: number, keys: Uint8Array]
  /** The log entries up to `position`, one after the other. `lengths` has four bytes for each but the last. */
  tail: [position: number, bytes: Uint8Array, lengths: Uint8Array]
  tail_size: [position: number, first: number, bytes: number]
}

export type TableName = keyof Rows

const resident = (letter: string) => RESIDENT.from + letter

export const DEFINITIONS: Record<TableName, Definition> = {
  setting: { prefix: resident('e'), columns: ['name', 'value'], keyColumns: 1 },
  state: { prefix: resident('a'), columns: ['position', 'chain', 'epoch', 'items', 'bytes'], keyColumns: 0 },
  local_statistics: { prefix: resident('n'), columns: ['number', 'items', 'bytes'], keyColumns: 1 },
  consumed: { prefix: resident('c'), columns: ['source', 'position'], keyColumns: 1 },
  document: { prefix: resident('d'), columns: ['name', 'value'], keyColumns: 1 },
  stream: { prefix: resident('s'), columns: ['label', 'since', 'until', 'ended_at'], keyColumns: 1 },
  prepared: { prefix: resident('p'), columns: ['tx', 'ticket', 'home'], keyColumns: 1 },
  lock: {
    prefix: resident('l'),
    columns: ['tx', 'key', 'changes', 'image', 'size'],
    keyColumns: 2,
    encrypted: { columns: ['image'], bound: ['size'] },
  },
  decision: {
    prefix: 'd',
    columns: ['number', 'tx', 'outcome', 'time', 'participants'],
    keyColumns: 1,
    index: { prefix: 'D', key: [1] },
    isNumbered: true,
    isClearable: 'in children',
  },
  token: {
    prefix: 'k',
    columns: ['number', 'token', 'request', 'expires', 'units'],
    keyColumns: 1,
    index: { prefix: 'K', key: [1] },
    isNumbered: true,
    isClearable: 'in children',
  },
  change: {
    prefix: 'r',
    columns: ['sequence', 'time', 'by_service', 'key', 'before', 'after', 'old_image', 'new_image', 'keys'],
    keyColumns: 1,
    encrypted: { columns: ['old_image', 'new_image', 'keys'], bound: ['key'] },
    isClearable: 'in children',
  },
  changed_entry: {
    prefix: 's',
    columns: ['last', 'time', 'old_images', 'new_images', 'bytes'],
    keyColumns: 1,
    encrypted: { columns: ['bytes'], bound: [] },
    isClearable: 'in children',
  },
  expiry: {
    prefix: 'e',
    columns: ['key', 'time'],
    keyColumns: 1,
    index: { prefix: 'E', key: [1, 0] },
    isClearable: true,
    isByItem: true,
  },
  stamp: {
    prefix: 'v',
    columns: ['key', 'time', 'origin', 'deleted_at'],
    keyColumns: 1,
    index: { prefix: 'V', key: [3, 0] },
    isClearable: true,
    isByItem: true,
  },
  outbox: { prefix: 'o', columns: ['last', 'time', 'keys'], keyColumns: 1, isNumbered: true, isClearable: true },
  tail: {
    prefix: 't',
    columns: ['position', 'bytes', 'lengths'],
    keyColumns: 1,
    encrypted: { columns: ['bytes'], bound: [] },
    isClearable: 'in children',
  },
  tail_size: { prefix: resident('t'), columns: ['position', 'first', 'bytes'], keyColumns: 1 },
}

export const ITEM_PREFIX = 'i'
export const LOCAL_INDEX_PREFIX = 'l'
/** A table that is clearable `in children` continues under this prefix, followed by its own. */
export const CLEARED_PREFIX = 'g'

/** A ciphertext is bound to its table, its column, and the values of some columns in its row. */
export type Cell = [table: string, column: string, ...values: Value[]]

export function cellOf(table: TableName, column: string, row: Value[]): Cell {
  const { columns, keyColumns, encrypted } = DEFINITIONS[table]
  const bound = encrypted!.bound.map(name => row[columns.indexOf(name)]!)
  return [table, column, ...row.slice(0, keyColumns), ...bound]
}
