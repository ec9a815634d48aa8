/**
 * Computes a lower bound of the cost of each vector in a chunk. The SIMD kernel is the default, and the plain one is
 * its oracle. Both work in their own memory, which begins with the bounds and sums of the last scan and the query.
 */
import { KERNEL_BASE64 } from './kernel-bytes.ts'

/** A chunk has 16 blocks of 16 vectors. */
export const BLOCK = 16
export const CHUNK = 256

/** The address of the query. */
export const QUERY = 8 * CHUNK

/** The modes of a scan: products or squared distances of floats, or table entries selected by bits. */
export const PRODUCT = 0
export const DISTANCE = 1
/** Add the number of the codes' part to this mode. Each part after the first continues the sums of the last scan. */
export const BITS = 2

export interface Kernel {
  readonly buffer: ArrayBuffer
  /** Makes the memory at least this large, and replaces `buffer`. */
  grow(bytes: number): void
  /**
   * Computes `weight * offset + scale * (step * sum + low)` for the vectors of `blocks`, a set of bits that is not
   * empty. An overflow yields NaN. Returns the blocks in which a result is not above `limit`.
   * @param factors the address of the chunk's scales, which its offsets follow
   * @param length the number of floats in a code, or of bits in one of its parts
   */
  scan(
    mode: number,
    factors: number,
    codes: number,
    length: number,
    blocks: number,
    weight: number,
    step: number,
    low: number,
    limit: number,
  ): number
}

/** Returns the position of a vector's first byte in one part of its chunk's codes. Its further bytes are 16 apart. */
export function firstByte(slot: number, length: number): number {
  return (slot >> 4) * 2 * length + 2 * (slot & 7) + ((slot >> 3) & 1)
}

/** Returns the position of a vector's first float among the floats of its chunk. Its further floats are 4 apart. */
export function firstFloat(slot: number, length: number): number {
  return (slot >> 2) * 4 * length + (slot & 3)
}

/** TypeScript declares WebAssembly only for browsers. */
type Exports = { memory: { buffer: ArrayBuffer; grow(pages: number): void }; scan: Kernel['scan'] }
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object) => { exports: Exports }
}

const PAGE = 65_536
let compiled: object | undefined

export function simdKernel(): Kernel {
  compiled ??= new WebAssembly.Module(Buffer.from(KERNEL_BASE64, 'base64'))
  const { memory, scan } = new WebAssembly.Instance(compiled).exports
  const kernel = {
    buffer: memory.buffer,
    grow(bytes: number) {
      memory.grow(Math.max(0, Math.ceil((bytes - memory.buffer.byteLength) / PAGE)))
      kernel.buffer = memory.buffer
    },
    scan,
  }
  return kernel
}

export function plainKernel(): Kernel {
  const round = Math.fround
  const kernel: Kernel & { buffer: ArrayBuffer } = {
    buffer: new ArrayBuffer(0),
    grow(bytes) {
      const larger = new Uint8Array(Math.max(bytes, kernel.buffer.byteLength))
      larger.set(new Uint8Array(kernel.buffer))
      kernel.buffer = larger.buffer
    },
    scan(mode, factors, codes, length, blocks, weight, step, low, limit) {
      const bytes = new Uint8Array(kernel.buffer)
      const floats = new Float32Array(kernel.buffer)
      let found = 0
      for (let slot = 0; slot < CHUNK; slot++) {
        if (!(blocks & (1 << (slot >> 4)))) continue
        const part =
          mode >= BITS
            ? sumOfEntries(bytes, codes + firstByte(slot, length), length, QUERY + (mode - BITS) * 4 * length)
            : sumOfFloats(floats, codes / 4 + firstFloat(slot, length), length, mode)
        const sum = (floats[CHUNK + slot] = part + (mode > BITS ? floats[CHUNK + slot]! : 0))
        const scale = floats[factors / 4 + slot]!
        const offset = floats[factors / 4 + CHUNK + slot]!
        const estimate = round(scale * round(round(round(step) * sum) + round(low)))
        const bound = round(round(round(weight) * offset) + estimate)
        floats[slot] = Number.isFinite(bound) ? bound : Number.NaN
        if (!(floats[slot]! > round(limit))) found |= 1 << (slot >> 4)
      }
      return found
    },
  }
  return kernel
}

function sumOfEntries(bytes: Uint8Array, first: number, length: number, tables: number): number {
  let sum = 0
  for (let i = 0; i < length / 8; i++) {
    const byte = bytes[first + BLOCK * i]!
    sum += bytes[tables + 32 * i + (byte & 15)]! + bytes[tables + 32 * i + 16 + (byte >> 4)]!
  }
  return sum
}

function sumOfFloats(floats: Float32Array, first: number, length: number, mode: number): number {
  let sum = 0
  for (let i = 0; i < length; i++) {
    const x = floats[first + 4 * i]!
    const q = floats[QUERY / 4 + i]!
    sum = Math.fround(sum + Math.fround(mode === DISTANCE ? Math.fround(x - q) ** 2 : -x * q))
  }
  return sum
}
