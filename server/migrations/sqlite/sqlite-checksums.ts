/** Verifies the checksums that the rows of a SQLite file of format 5 have. */
import type { DatabaseSync, SQLOutputValue } from 'node:sqlite'
import { crc32 } from 'node:zlib'

/** The upper 21 bits of an item's checksum bind it to its key and size, as a remainder of this prime. */
const MODULUS = 2_097_143

/** Returns an SQL condition for an intact row of `item` or `local_index`. A ciphertext has no CRC of its own. */
export function intactItem(table: string): string {
  const key = `typeof(key) = 'blob' AND key_checksum = crc32(key, ${table === 'item' ? 0 : 'number'})`
  const crc = `checksum - ((size + key_checksum) % ${MODULUS} << 32)`
  return `${key} AND ${crc} = iif(typeof(image) = 'text', crc32(image, 0), 0)`
}

/** Returns the same for any other table. The numbers of decisions and tokens are not covered. */
export function intactRow(table: string, columns: string[]): string {
  return `checksum = checksum(${table === 'decision' || table === 'token' ? columns.slice(1) : columns})`
}

/** Defines the SQL functions that those conditions, and the file's generated columns, use. */
export function defineChecksums(database: DatabaseSync): void {
  const options = { varargs: true, deterministic: true, useBigIntArguments: true }
  database.function('checksum', options, (...values: SQLOutputValue[]) => {
    let [crc, shape] = [0, '']
    for (const value of values) {
      const isLong = typeof value === 'string' || value instanceof Uint8Array
      if (isLong && value.length > 0) crc = crc32(value, crc)
      shape += isLong ? `${typeof value === 'string' ? 't' : 'b'}${value.length},` : `${value},`
    }
    return crc32(shape, crc)
  })
  database.function('crc32', { deterministic: true }, (value, start) => {
    const isStart = typeof start === 'number' && start >= 0 && start < 2 ** 32
    return isStart && (typeof value === 'string' || value instanceof Uint8Array) ? crc32(value, start >>> 0) : null
  })
}
