/** What both layouts offer for the items, or for the rows of one local index. */

/** The number of a local index, or undefined for the items themselves. */
export type RowTable = number | undefined

/** An image is stored as JSON text or as a ciphertext. */
export type Stored = string | Uint8Array

export interface KeyedRows {
  /** SQL that selects from the rows, and ends where a condition on `key` must follow. */
  readonly from: string
  /** The same for statements that need only `key` and `keyChecksum`. */
  readonly fromKeys: string
  /** SQL for the value that `checkSize` and `checkImage` expect as `crc`. */
  readonly crc: string
  /** SQL for the value that `checkKey` expects. */
  readonly keyChecksum: string

  /** All checks throw if the file is damaged. */
  checkKey(key: Uint8Array, checksum: number | null): void
  checkSize(size: number, crc: number | null): void
  checkImage(stored: Stored, size: number, crc: number | null): void
  checkSpliced(rows: SplicedColumns): void
  /** Verifies the keys on both sides of each. A damaged key could otherwise hide a row, or move it across a bound. */
  checkAround(key: Uint8Array, second?: Uint8Array): void

  put(key: Uint8Array, stored: Stored, size: number): void
  delete(key: Uint8Array): void
}

/** The images of some rows joined by commas, and totals of their columns. `lengths` lists their sizes in bytes. */
export type SplicedColumns = [
  text: string | null,
  count: number,
  bytes: number,
  smallest: number | null,
  lengths: string | null,
  crcs: number,
]

/** With 8 KB pages, 1 KB items take a third of the space and half the time that they take with 4 KB pages. */
export const PAGE_SIZE = 8192
