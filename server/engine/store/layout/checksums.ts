/**
 * The checksums of format 5. SQLite has none of its own, and returns a changed byte inside a row as if it were data.
 *
 * INV-F1  A row of a format 5 file is used only after its checksum, or its authentication tag, has been verified.
 */
import type { DatabaseSync, SQLOutputValue } from 'node:sqlite'
import { crc32 } from 'node:zlib'
import { damageError } from '../failure.ts'

/** The largest prime below 2^21. A change of one byte in a number changes its remainder. */
const MODULUS = 2_097_143

/** This SQL extracts an image's CRC from its row. It yields no valid CRC if the size or the key does not match. */
export const IMAGE_CRC = `checksum - ((size + key_checksum) % ${MODULUS} << 32) + 0.0`

/** `index` is the number of a local index. */
export function keyChecksum(key: Uint8Array, index = 0): number {
  return crc32(key, index)
}

/** A ciphertext is authenticated when it is decrypted, so it needs no CRC. */
export function imageCrc(stored: string | Uint8Array): number {
  return typeof stored === 'string' ? crc32(stored) : 0
}

/** The upper 21 bits bind a row to its key and size, which can therefore be verified without reading the image. */
export function rowChecksum(keyChecksum: number, size: number, stored: string | Uint8Array): number {
  return ((size + keyChecksum) % MODULUS) * 2 ** 32 + imageCrc(stored)
}

/** Whether `value`, a result of IMAGE_CRC, shows that the row has the right key and size. */
export function isCrc(value: number | null): boolean {
  return value !== null && value >= 0 && value < 2 ** 32
}

export function mismatch(table: string): Error {
  return damageError(`a row of ${table} does not match its checksum`)
}

/**
 * Defines the SQL function `checksum(values...)`, which generates the checksum column of all tables except items and
 * local indexes. A connection needs it to create or change those tables. This function is self-contained, as
 * base/thread.ts requires.
 */
export function defineChecksum(database: DatabaseSync): void {
  const { crc32 } = process.getBuiltinModule('node:zlib')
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
}

/** Defines the SQL functions with which statements verify rows; see `Layout.intact`. */
export function defineChecks(database: DatabaseSync): void {
  database.function('crc32', { deterministic: true }, (value, start) =>
    typeof start === 'number' &&
    start >= 0 &&
    start < 2 ** 32 &&
    (typeof value === 'string' || value instanceof Uint8Array)
      ? crc32(value, start >>> 0)
      : null,
  )
  database.function('mismatch', table => {
    throw mismatch(String(table))
  })
}
