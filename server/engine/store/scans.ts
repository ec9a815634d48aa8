/**
 * Reads items in key order for backups, splits, index builds and scrubbing. A thread reads the rows and returns
 * them, so each page is read once and never enters the request thread's cache. The system treats pages that were read
 * once as the first to evict, so hot items stay in memory.
 */
import { DecryptedImages } from './decrypted-images.ts'
import { damageError } from './failure.ts'
import type { FileParts } from './file-parts.ts'
import type { KeyedRows, Stored } from './layout/keyed-rows.ts'
import type { Scan } from './loading/query-methods.ts'
import { boundsOf } from './ranges.ts'
import type { Image, Page, RowRange } from './rows.ts'

type ScannedColumns = [key: string, size: number, stored: Stored, crc: number | null, keyChecksum: number]

/** A page together with the keys of its rows. */
export type ScannedPage = Page & { keys: Buffer[] }

/** Returns the page as it is now, or undefined if a write has changed it since the thread read it. */
export type Scanned = () => ScannedPage | undefined

export class Scans {
  readonly #parts: FileParts
  readonly #rows: KeyedRows
  readonly #images: DecryptedImages
  readonly #sql: string

  constructor(parts: FileParts) {
    this.#parts = parts
    this.#rows = parts.layout.rows(undefined)
    this.#images = new DecryptedImages(parts.encryption)
    const { crc, keyChecksum, from } = this.#rows
    this.#sql = `SELECT hex(key), size, image, ${crc}, ${keyChecksum} ${from} key >= ? AND key < ? ORDER BY key LIMIT CAST(? AS INTEGER)`
  }

  /** Has a thread read an ascending range of items. Errors: those of `Loader`. */
  async read(range: RowRange): Promise<Scanned> {
    const { loader, written } = this.#parts
    const { limit = Number.POSITIVE_INFINITY, maxBytes } = range
    const scan: Scan = { sql: this.#sql, ...boundsOf(range), limit, maxBytes }
    await loader.pace()
    const mark = written.committed
    const rows = (await loader.scan(scan)) as ScannedColumns[] | undefined
    return () => rows && this.#current(scan, rows, mark)
  }

  #current({ from, to, limit, maxBytes }: Scan, rows: ScannedColumns[], mark: number): ScannedPage | undefined {
    const { connection, readTransaction, written } = this.#parts
    connection.check()
    const keys = rows.map(([key]) => Buffer.from(key, 'hex'))
    const bytes = rows.reduce((sum, [, size]) => sum + size, 0)
    const cut = rows.length > 0 && (rows.length >= limit || bytes >= maxBytes)
    if (written.touches(mark, from, cut ? keys.at(-1)! : to)) return undefined
    readTransaction.begin()
    this.#rows.checkAround(from)
    if (!cut) this.#rows.checkAround(to)
    return { rows: rows.map((row, at) => this.#imageOf(row, keys[at]!)), keys, bytes, cut }
  }

  #imageOf([, size, stored, crc, keyChecksum]: ScannedColumns, key: Buffer): Image {
    const { connection, encryption } = this.#parts
    this.#rows.checkKey(key, keyChecksum)
    this.#rows.checkImage(stored, size, crc)
    if (!encryption.state && typeof stored !== 'string') throw connection.failed(damageError('an image is not text'))
    return { json: this.#images.decrypt(stored, key, size, undefined), size }
  }
}
