/**
 * Compresses entries that exceed the size limit of NATS or etcd. They compress well, because index rows repeat items.
 */
import { promisify } from 'node:util'
import { constants, zstdCompress, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { decompressWhole } from '../../base/files/decompress.ts'

/** The window of 64 MiB finds repetitions anywhere in an entry. */
const WINDOW_LOG = 26
const PACKING = { [constants.ZSTD_c_enableLongDistanceMatching]: 1, [constants.ZSTD_c_windowLog]: WINDOW_LOG }
const UNPACKING = { [constants.ZSTD_d_windowLogMax]: WINDOW_LOG }
const ZSTD_MAGIC = Buffer.of(0x28, 0xb5, 0x2f, 0xfd)
/** Every log accepts entries of this size. */
export const LARGE_BYTES = 1_000_000

export async function pack(bytes: Uint8Array): Promise<Uint8Array> {
  return promisify(zstdCompress)(bytes, { params: PACKING })
}

export async function unpack(bytes: Uint8Array): Promise<Uint8Array> {
  return decompressWhole(bytes, 'ZSTD')
}

/** Compresses a large body before it is encrypted, because the log cannot compress ciphertext. */
export function packIfLarge(bytes: Buffer): Buffer {
  return bytes.length > LARGE_BYTES ? zstdCompressSync(bytes, { params: PACKING }) : bytes
}

export function unpackIfPacked(bytes: Buffer): Buffer {
  const isPacked = ZSTD_MAGIC.equals(bytes.subarray(0, ZSTD_MAGIC.length))
  return isPacked ? zstdDecompressSync(bytes, { params: UNPACKING }) : bytes
}
