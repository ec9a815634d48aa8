/** Builds zstd files of several frames, which Node's encoder does not write. */
import { zstdCompressSync } from 'node:zlib'

export function skippableFrame(size: number, variant = 0): Buffer {
  const frame = Buffer.alloc(8 + size)
  frame.writeUInt32LE(0x184d2a50 + variant)
  frame.writeUInt32LE(size, 4)
  return frame
}

/** As `pzstd` does, this puts a skippable frame before each frame, with the size of that frame. */
export function likePzstd(texts: string[]): Buffer {
  return Buffer.concat(
    texts.flatMap(text => {
      const [size, frame] = [skippableFrame(4), zstdCompressSync(text)]
      size.writeUInt32LE(frame.length, 8)
      return [size, frame]
    }),
  )
}
