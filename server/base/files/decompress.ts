/**
 * Decompresses gzip and zstd, and accounts for every byte of the input. Node's decoders alone do not: depending on the
 * version, they end without an error after the first zstd frame, within a truncated one, or at a zero after a gzip member.
 */
import { constants, createGunzip, createZstdDecompress, type Gunzip } from 'node:zlib'
import { isZstd, ZstdFrames } from './zstd-frames.ts'

export type Compression = 'NONE' | 'GZIP' | 'ZSTD'

type Pieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** The input is damaged, truncated or in another format. The message is a phrase, such as "unexpected end of file". */
export class Undecodable extends Error {
  override name = 'Undecodable'
}

const MAGIC_BYTES = 4
const PIECE_BYTES = 64 * 1024
/**
 * Each piece of output costs a trip to the thread pool, so a reader that keeps the whole output asks for larger pieces.
 */
const LARGE_PIECE_BYTES = 256 * 1024
/** A frame may ask for a window of 128 MiB, as with the `zstd` command. This bounds the memory of a reader. */
const ZSTD_LIMITS = { [constants.ZSTD_d_windowLogMax]: 27 }

/** Recognizes a format by the first four bytes of a file. */
export function compressionOf(head: Uint8Array): Compression {
  if (head[0] === 0x1f && head[1] === 0x8b) return 'GZIP'
  return isZstd(head) ? 'ZSTD' : 'NONE'
}

/**
 * Yields the content of all members or frames, and ends only after the end of `pieces`. Without `compression`, the first
 * bytes decide. A reader that stops early closes `pieces`. Errors: Undecodable, and those of `pieces`.
 */
export async function* decompressed(
  pieces: Pieces,
  compression?: Compression,
  pieceBytes = PIECE_BYTES,
): AsyncGenerator<Uint8Array> {
  let decoder: Decoder | undefined
  try {
    for await (const piece of withWholeMagic(pieces)) {
      compression ??= compressionOf(piece)
      if (compression !== 'NONE') {
        decoder ??= new Decoder(compression, pieceBytes)
        yield* decoder.write(piece)
      } else if (piece.length > 0) yield piece
    }
    if (decoder) yield* decoder.end()
  } finally {
    decoder?.close()
  }
}

/** This is for data that Tavola wrote itself, because the size of the result has no limit. Errors: Undecodable. */
export async function decompressWhole(bytes: Uint8Array, compression: Compression): Promise<Buffer> {
  const content: Uint8Array[] = []
  for await (const piece of decompressed([bytes], compression, LARGE_PIECE_BYTES)) content.push(piece)
  return Buffer.concat(content)
}

/** Yields at least one piece. The first has the magic bytes, unless the whole input is shorter. */
async function* withWholeMagic(pieces: Pieces): AsyncGenerator<Uint8Array> {
  let head: Uint8Array | undefined = new Uint8Array()
  for await (const piece of pieces) {
    const joined: Uint8Array = head?.length ? Buffer.concat([head, piece]) : piece
    head = head && joined.length < MAGIC_BYTES ? joined : undefined
    if (!head) yield joined
  }
  if (head) yield head
}

/** Gives Node's decoder one piece at a time, and checks how much of it was used. */
class Decoder {
  readonly #stream: Gunzip
  readonly #frames?: ZstdFrames
  #isInPadding = false
  #wake = () => {}

  constructor(compression: 'GZIP' | 'ZSTD', chunkSize: number) {
    if (compression === 'ZSTD') this.#frames = new ZstdFrames()
    this.#stream = this.#frames ? createZstdDecompress({ chunkSize, params: ZSTD_LIMITS }) : createGunzip({ chunkSize })
    for (const event of ['readable', 'end', 'error']) this.#stream.on(event, () => this.#wake())
  }

  async *write(piece: Uint8Array): AsyncGenerator<Uint8Array> {
    if (this.#frames) {
      // The decoder continues with the next frame only if that begins with a write of its own.
      for (const part of this.#frames.cut(piece))
        if ((yield* this.#decode(part)).length > 0) throw new Undecodable('a frame was not read to its end')
      if (this.#frames.isInvalid) throw new Undecodable('data that is not a zstd frame')
      return
    }
    // Like the `gzip` command, this accepts zeros that fill the last block of a file.
    const rest = this.#isInPadding ? piece : yield* this.#decode(piece)
    if (rest.some(byte => byte !== 0)) throw new Undecodable('other data after the last gzip member')
    this.#isInPadding ||= rest.length > 0
  }

  async *end(): AsyncGenerator<Uint8Array> {
    if (this.#frames) {
      if (!this.#frames.isComplete) throw new Undecodable('unexpected end of file')
      return
    }
    this.#stream.end()
    yield* this.#outputUntil(() => this.#stream.readableEnded)
  }

  close(): void {
    this.#stream.destroy()
  }

  /** Returns the bytes that the decoder did not take. */
  async *#decode(piece: Uint8Array): AsyncGenerator<Uint8Array, Uint8Array> {
    const before = this.#stream.bytesWritten
    let isWritten = false
    this.#stream.write(piece, () => {
      isWritten = true
      this.#wake()
    })
    yield* this.#outputUntil(() => isWritten)
    return piece.subarray(this.#stream.bytesWritten - before)
  }

  async *#outputUntil(isDone: () => boolean): AsyncGenerator<Uint8Array> {
    while (true) {
      const cause = this.#stream.errored
      if (cause) throw new Undecodable(cause.message, { cause })
      const output: Buffer | null = this.#stream.read()
      if (output) yield output
      else if (isDone()) return
      else
        await new Promise<void>(resolve => {
          this.#wake = resolve
        })
    }
  }
}
