/** Finds the ends of zstd frames from their headers, without decoding them. RFC 8878 defines the format. */

const FRAME_MAGIC = 0xfd2fb528
/** The magic number of a skippable frame. Its last four bits can have any value. */
const SKIPPABLE_MAGIC = 0x184d2a50
const CHECKSUM_BYTES = 4
const RLE_BLOCK = 1
const FIELD_BYTES = { magic: 4, skippableSize: 4, descriptor: 1, blockHeader: 3 }

const isSkippable = (magic: number) => magic >>> 4 === SKIPPABLE_MAGIC >>> 4

/** A file can begin with a skippable frame, as those of `pzstd` do. */
export function isZstd(head: Uint8Array): boolean {
  if (head.length < FIELD_BYTES.magic) return false
  const magic = new DataView(head.buffer, head.byteOffset).getUint32(0, true)
  return magic === FRAME_MAGIC || isSkippable(magic)
}

export class ZstdFrames {
  /** Whether the input has other data where a frame must begin. */
  isInvalid = false
  /** Whether the input so far consists of one or more whole frames. */
  isComplete = false
  /** The field that comes after `#passing` further bytes. */
  #field: keyof typeof FIELD_BYTES = 'magic'
  #passing = 0
  #value = 0
  #valueBytes = 0
  #hasChecksum = false;

  /** Divides the next piece of the input so that no part belongs to two frames. It stops at invalid input. */
  *cut(piece: Uint8Array): Generator<Uint8Array> {
    let start = 0
    for (let at = 0; at < piece.length; ) {
      if (this.#passing === 0) this.#addToField(piece[at++]!)
      if (this.isInvalid) return
      const passed = Math.min(this.#passing, piece.length - at)
      this.#passing -= passed
      at += passed
      this.isComplete = this.#field === 'magic' && this.#valueBytes === 0 && this.#passing === 0
      if (!this.isComplete && at < piece.length) continue
      yield piece.subarray(start, at)
      start = at
    }
  }

  #addToField(byte: number): void {
    this.#value += byte * 256 ** this.#valueBytes++
    if (this.#valueBytes < FIELD_BYTES[this.#field]) return
    this.#follow(this.#value)
    this.#value = 0
    this.#valueBytes = 0
  }

  #follow(value: number): void {
    switch (this.#field) {
      case 'magic':
        if (value === FRAME_MAGIC) this.#field = 'descriptor'
        else if (isSkippable(value)) this.#field = 'skippableSize'
        else this.isInvalid = true
        return
      case 'skippableSize':
        this.#passing = value
        this.#field = 'magic'
        return
      case 'descriptor': {
        const isSingleSegment = (value & 0x20) !== 0
        const windowBytes = isSingleSegment ? 0 : 1
        const dictionaryBytes = [0, 1, 2, 4][value & 3]!
        const contentSizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][value >> 6]!
        this.#hasChecksum = (value & 4) !== 0
        this.#passing = windowBytes + dictionaryBytes + contentSizeBytes
        this.#field = 'blockHeader'
        return
      }
      case 'blockHeader': {
        const isLast = (value & 1) !== 0
        const contentBytes = ((value >> 1) & 3) === RLE_BLOCK ? 1 : value >> 3
        this.#passing = contentBytes + (isLast && this.#hasChecksum ? CHECKSUM_BYTES : 0)
        if (isLast) this.#field = 'magic'
      }
    }
  }
}
