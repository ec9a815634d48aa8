/**
 * The rows of a format 5 file. One tree maps keys to IDs, and another holds the rows by ID (row-ids.ts). The inner pages
 * of both contain no images, so the trees are shallow and their upper levels stay in memory.
 */
import { crc32 } from 'node:zlib'
import type { Connection, Statement } from '../connection.ts'
import { IMAGE_CRC, imageCrc, isCrc, keyChecksum, mismatch, rowChecksum } from './checksums.ts'
import type { KeyedRows, RowTable, SplicedColumns, Stored } from './keyed-rows.ts'
import { bucketOf, chooseLabel, fallbackLabel, LABELS, type Labels, type RowId } from './row-ids.ts'

/** The key is hexadecimal, which is cheaper to fetch than bytes. `bucket` and `label` are the two parts of the ID. */
type Adjacent = [key: string, checksum: number, bucket: number, label: number, isAfter: number]

export class ClusteredRows implements KeyedRows {
  /** The names of the two trees. */
  readonly table: string
  readonly keyTable: string
  readonly from: string
  readonly fromKeys: string
  readonly crc = IMAGE_CRC
  readonly keyChecksum = 'key_checksum'
  readonly #database: Connection
  readonly #index: RowTable
  readonly #sql: ReturnType<typeof statementsOf>

  constructor(database: Connection, index: RowTable) {
    this.#database = database
    this.#index = index
    this.table = index === undefined ? 'item' : 'local_index'
    this.keyTable = `${this.table}_key`
    const where = index === undefined ? 'WHERE' : `WHERE number = ${index} AND`
    // With an inner join, a damaged ID would hide its row.
    this.from = `FROM ${this.keyTable} LEFT JOIN ${this.table} USING (id) ${where}`
    this.fromKeys = `FROM ${this.keyTable} ${where}`
    this.#sql = statementsOf(this, index)
  }

  checkKey(key: Uint8Array, checksum: number | null): void {
    if (checksum !== keyChecksum(key, this.#index)) throw this.#damage()
  }

  checkSize(_: number, crc: number | null): void {
    if (!isCrc(crc)) throw this.#damage()
  }

  checkImage(stored: Stored, _: number, crc: number | null): void {
    if (crc !== imageCrc(stored)) throw this.#damage()
  }

  checkSpliced([text, count, , , lengths, crcs]: SplicedColumns): void {
    if (count === 0) return
    if (text === null || lengths === null) throw this.#damage()
    const sizes: number[] = JSON.parse(`[${lengths}]`)
    const isAscii = sizes.reduce((sum, size) => sum + size + 1, -1) === text.length
    const bytes = isAscii ? undefined : Buffer.from(text)
    let [at, sum] = [0, 0]
    for (const size of sizes) {
      sum += crc32(bytes ? bytes.subarray(at, at + size) : text.slice(at, at + size))
      at += size + 1
    }
    if (sum !== crcs || sizes.length !== count) throw this.#damage()
  }

  checkAround(first: Uint8Array, second?: Uint8Array): void {
    const keys = second ? [first, second] : [first]
    const sides = this.#statement(this.#sql.sides[keys.length - 1]!).get(...keys) as unknown as (string | null)[]
    for (const [at, side] of sides.entries()) {
      if (side === null) this.#checkEnd(keys[at >> 1]!, at & 1)
      else this.checkKey(Buffer.from(side, 'hex'), Number(side.slice(side.indexOf(' '))))
    }
  }

  #checkEnd(key: Uint8Array, side: number): void {
    const sql = this.#sql.falseEnds[side]
    if (sql && this.#statement(sql).get(key)) throw this.#damage()
  }

  #around(key: Uint8Array): Adjacent[] {
    const rows = this.#statement(this.#sql.around).all(key) as unknown as Adjacent[]
    for (const [hex, checksum] of rows) this.checkKey(Buffer.from(hex, 'hex'), checksum)
    if (rows.length === 2) return rows
    for (const side of [0, 1]) if (rows[0]?.[4] !== side) this.#checkEnd(key, side)
    return rows
  }

  put(key: Uint8Array, stored: Stored, size: number): void {
    const ofKey = keyChecksum(key, this.#index)
    const checksum = rowChecksum(ofKey, size, stored)
    if (this.#statement(this.#sql.update).run(size, checksum, stored, key) > 0) return
    const bucket = bucketOf(key, this.#index)
    const adjacent: (number | null)[] = [null, null]
    for (const [, , its, label, isAfter] of this.#around(key)) if (its === bucket) adjacent[isAfter] = label
    const label = chooseLabel(this.#labels(bucket), adjacent[0]!, adjacent[1]!, ofKey)
    // If the key exists, then its ID has led to no row.
    if (this.#statement(this.#sql.insertKey).run(bucket, label, key, ofKey) === 0) throw this.#damage()
    this.#statement(this.#sql.insert).run(bucket, label, size, checksum, stored)
  }

  #labels(bucket: number): Labels {
    const find = (sql: string, label: number) => (this.#statement(sql).get(bucket, label) as number[] | undefined)?.[0]
    return {
      atOrAbove: label => (label < LABELS ? (find(this.#sql.atOrAbove, label) ?? LABELS) : LABELS),
      below: label => find(this.#sql.below, label) ?? -1,
    }
  }

  delete(key: Uint8Array): void {
    const rows = this.#statement(this.#sql.delete).run(key)
    if (this.#statement(this.#sql.deleteKey).run(key) !== rows) throw this.#damage()
    if (rows === 0) this.checkAround(key)
  }

  /** This method and the next two read only the tree of keys. Their results are not verified. */
  idOf(key: Uint8Array): RowId | undefined {
    return this.#statement(this.#sql.id).get(key) as RowId | undefined
  }

  idsIn(from: Uint8Array, to: Uint8Array, rows: number, reverse: boolean): RowId[] {
    const texts = this.#statement(this.#sql.ids[Number(reverse)]!).get(from, to, rows) as unknown as string[]
    const [buckets, labels] = texts.map(text => JSON.parse(text) as number[])
    return buckets!.map((bucket, at) => [bucket, labels![at]!])
  }

  /** Returns the IDs beside which `put` is going to look for room for a new key. */
  placesOf(key: Uint8Array): RowId[] {
    const bucket = bucketOf(key, this.#index)
    const ids = this.#around(key).map(([, , its, label]): RowId => [its, label])
    const own = ids.filter(([its]) => its === bucket)
    const hasRoom = own.length === 1 || (own.length === 2 && own[1]![1] - own[0]![1] > 1)
    const fallback: RowId = [bucket, fallbackLabel(keyChecksum(key, this.#index))]
    return hasRoom ? ids : [...ids, fallback]
  }

  /** Returns the last key and the total size of the first rows in a range, without reading their overflow pages. */
  totalsOf(from: Uint8Array, to: Uint8Array, rows: number, reverse: boolean) {
    const totals = this.#statement(this.#sql.totals[Number(reverse)]!).get(from, to, rows)
    const [last, size] = totals as unknown as [Uint8Array | null, number]
    return { last, size }
  }

  /** Returns the bytes of a row's image, without reading its overflow pages. */
  lengthOf(id: RowId): number {
    return (this.#statement(this.#sql.length).get(...id) as number[] | undefined)?.[0] ?? 0
  }

  #statement(sql: string): Statement {
    return this.#database.arrays(sql)
  }

  #damage(): Error {
    return this.#database.failed(mismatch(this.table))
  }
}

/** IDs exceed the integers of JavaScript, so they are passed as a bucket and a label. */
function statementsOf({ table, from, fromKeys }: Record<'table' | 'from' | 'fromKeys', string>, index: RowTable) {
  const id = '(?1 << 31 | ?2)'
  const idOfKey = `(SELECT id ${fromKeys} key = ?)`
  const adjacent = `SELECT iif(typeof(key) = 'blob', hex(key), ''), key_checksum, id >> 31, id & ${LABELS - 1}`
  // One row of texts is much cheaper to fetch than several rows. Decoding a key stops at the space.
  const side = `SELECT iif(typeof(key) = 'blob', hex(key), '') || ' ' || ifnull(key_checksum, -1) ${fromKeys}`
  const sidesOf = (key: string) => `(${side} key < ${key} ORDER BY key DESC), (${side} key >= ${key} ORDER BY key)`
  const labels = `SELECT id & ${LABELS - 1} FROM ${table} WHERE`
  const ranges = ['ASC', 'DESC'].map(order => `key >= ? AND key < ? ORDER BY key ${order} LIMIT CAST(? AS INTEGER)`)
  return {
    around: `SELECT * FROM (${adjacent}, 0 ${fromKeys} key < ?1 ORDER BY key DESC LIMIT 1)
      UNION ALL SELECT * FROM (${adjacent}, 1 ${fromKeys} key >= ?1 ORDER BY key LIMIT 1)`,
    sides: [`SELECT ${sidesOf('?1')}`, `SELECT ${sidesOf('?1')}, ${sidesOf('?2')}`],
    falseEnds: index === undefined ? [] : [falseEndSql(index, '<'), falseEndSql(index, '>=')],
    update: `UPDATE ${table} SET size = ?, checksum = ?, image = ? WHERE id = ${idOfKey}`,
    insertKey: `INSERT OR IGNORE INTO ${table}_key VALUES (${index === undefined ? '' : `${index}, `}?3, ${id}, ?4)`,
    insert: `INSERT INTO ${table} (id, size, checksum, image) VALUES (${id}, ?3, ?4, ?5)`,
    delete: `DELETE FROM ${table} WHERE id = ${idOfKey}`,
    deleteKey: `DELETE ${fromKeys} key = ?`,
    atOrAbove: `${labels} id >= ${id} AND id <= (?1 << 31 | ${LABELS - 1}) ORDER BY id LIMIT 1`,
    below: `${labels} id < ${id} AND id >= (?1 << 31) ORDER BY id DESC LIMIT 1`,
    id: `SELECT id >> 31, id & ${LABELS - 1} ${fromKeys} key = ?`,
    ids: ranges.map(
      keys =>
        `SELECT json_group_array(id >> 31), json_group_array(id & ${LABELS - 1}) FROM (SELECT id ${fromKeys} ${keys})`,
    ),
    totals: ranges.map(
      (keys, at) => `SELECT ${at === 0 ? 'max' : 'min'}(key), total(size) FROM (SELECT key, size ${from} ${keys})`,
    ),
    length: `SELECT octet_length(image) FROM ${table} WHERE id = ${id}`,
  }
}

/**
 * A damaged index number looks like the end of its index. This statement returns a row unless the index really has no
 * keys on one side of ?1, and the row beyond its end is intact.
 */
function falseEndSql(index: number, side: '<' | '>='): string {
  const [beyond, inward, outward] = side === '<' ? ['<', 'ASC', 'DESC'] : ['>', 'DESC', 'ASC']
  const first = (condition: string, order: string) =>
    `(SELECT * FROM local_index_key WHERE ${condition} ORDER BY number ${order}, key ${order} LIMIT 1)`
  return `SELECT 1 FROM ${first(`number = ${index}`, inward)} WHERE key ${side} ?1
    UNION ALL SELECT 1 FROM ${first(`number ${beyond} ${index}`, outward)} WHERE key_checksum IS NOT crc32(key, number)`
}
