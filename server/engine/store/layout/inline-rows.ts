/** The rows of a file that still has the layout of format 4. They lie in the tree of their keys and have no checksum. */
import type { Connection, Statement } from '../connection.ts'
import { damageError } from '../failure.ts'
import type { KeyedRows, RowTable, SplicedColumns, Stored } from './keyed-rows.ts'

export class InlineRows implements KeyedRows {
  readonly from: string
  readonly fromKeys: string
  readonly crc = '0'
  readonly keyChecksum = '0'
  readonly #database: Connection
  readonly #put: Statement
  readonly #delete: Statement

  constructor(database: Connection, index: RowTable) {
    this.#database = database
    this.from = this.fromKeys = index === undefined ? 'FROM item WHERE' : `FROM local_index WHERE number = ${index} AND`
    const values = index === undefined ? 'item VALUES (?, ?, ?)' : `local_index VALUES (${index}, ?, ?, ?)`
    this.#put = database.prepare(`INSERT OR REPLACE INTO ${values}`)
    this.#delete = database.prepare(`DELETE ${this.from} key = ?`)
  }

  checkKey(): void {}

  checkAround(): void {}

  /** SQLite reads zeros beyond the end of a truncated file. The size is stored last, so a cut row has the size 0. */
  checkSize(size: number | null): void {
    if (size === 0) throw this.#database.failed(damageError('a row is incomplete'))
  }

  checkImage(_: Stored, size: number): void {
    this.checkSize(size)
  }

  checkSpliced([, , , smallest]: SplicedColumns): void {
    this.checkSize(smallest)
  }

  put(key: Uint8Array, stored: Stored, size: number): void {
    this.#put.run(key, stored, size)
  }

  delete(key: Uint8Array): void {
    this.#delete.run(key)
  }
}
