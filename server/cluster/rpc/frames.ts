/**
 * The frames between API servers and storage nodes. Each has a length, a call number, a kind and a payload. The frames
 * of one turn of the event loop are sent in one write.
 */
import { parseJson } from '../../data/model/json.ts'

/** The name of the protocol in the HTTP upgrade. Processes with different numbers cannot communicate. */
export const PROTOCOL = 'tavola-rpc/1'
/** The handshake names the caller's revision of the protocol (../state/protocol.ts). The last release sends none. */
export const REVISION_HEADER = 'tavola-revision'

/** The size limit of a frame. A transaction of 4 MB grows at most ninefold as JSON, if it consists of empty strings. */
export const MAX_FRAME = 64 * 1024 * 1024

/** The kinds of frames. Released versions depend on these numbers. */
export const CALL = 1
export const RESULT = 2
export const ERROR = 3
export const PING = 4
/** A pong repeats the ping's number. The answer to a probe adds a text; see `ProbeAnswer`. */
export const PONG = 5
/** The server is closing. The client sends no more calls and disconnects when all are answered. */
export const BYE = 6

const LENGTH_SIZE = 4
/** The header holds the call number and the kind. */
const HEADER_SIZE = 5
/** The size of a writer's buffer, unless its frames need more. */
const BUFFER_BYTES = 256 * 1024

/** The received bytes are not a valid frame. */
export class BrokenFrame extends Error {
  override name = 'BrokenFrame'
}

/** A frame to be sent exceeds the size limit. */
export class FrameTooLarge extends Error {
  override name = 'FrameTooLarge'
}

/** Gathers frames, each between `begin` and `finish`. */
export class FrameWriter {
  readonly #limit: number
  #buffer = Buffer.alloc(0)
  /** The bytes before this offset have been taken, and may still be in use. */
  #taken = 0
  #start = 0
  #end = 0

  constructor(limit = MAX_FRAME) {
    this.#limit = limit
  }

  /** The number of bytes that wait to be sent. */
  get length(): number {
    return this.#end - this.#taken
  }

  begin(call: number, kind: number): void {
    this.#start = this.#end
    this.#room(LENGTH_SIZE + HEADER_SIZE)
    this.#end += LENGTH_SIZE
    this.u32(call)
    this.u8(kind)
  }

  /** Errors: FrameTooLarge; then it is not sent. */
  finish(): void {
    const length = this.#end - this.#start - LENGTH_SIZE
    if (length > this.#limit) {
      this.drop()
      throw new FrameTooLarge(`a message of ${length} bytes; at most ${this.#limit} can be sent`)
    }
    this.#buffer.writeUInt32LE(length, this.#start)
  }

  /** Discards the current frame. */
  drop(): void {
    this.#end = this.#start
  }

  /** Removes and returns all frames. They stay intact until `reuse` is called. */
  take(): Buffer {
    const frames = this.#buffer.subarray(this.#taken, this.#end)
    this.#taken = this.#start = this.#end
    if (this.#buffer.length > BUFFER_BYTES) this.#moveTo(BUFFER_BYTES)
    return frames
  }

  /** Lets new frames overwrite all that were taken. Call it right after `take`, if nothing refers to them any more. */
  reuse(): void {
    this.#taken = this.#start = this.#end = 0
  }

  u8(value: number): void {
    this.#room(1)
    this.#buffer[this.#end++] = value
  }

  u32(value: number): void {
    this.#room(4)
    this.#end = this.#buffer.writeUInt32LE(value, this.#end)
  }

  /** Writes a double, which may be infinite. */
  number(value: number): void {
    this.#room(8)
    this.#end = this.#buffer.writeDoubleLE(value, this.#end)
  }

  /** Writes a signed 64-bit integer. */
  bigint(value: bigint): void {
    this.#room(8)
    this.#end = this.#buffer.writeBigInt64LE(value, this.#end)
  }

  bytes(value: Uint8Array): void {
    this.u32(value.length)
    this.raw(value)
  }

  /** Writes bytes without their length. */
  raw(value: Uint8Array): void {
    this.#room(value.length)
    this.#buffer.set(value, this.#end)
    this.#end += value.length
  }

  text(value: string): void {
    // A text is measured only if its worst case does not fit.
    if (this.#end + 4 + value.length * 3 > this.#buffer.length) this.#room(4 + Buffer.byteLength(value))
    const size = this.#buffer.write(value, this.#end + 4)
    this.#buffer.writeUInt32LE(size, this.#end)
    this.#end += 4 + size
  }

  /** Writes plain data without buffers. Undefined members are dropped. */
  json(value: unknown): void {
    this.text(JSON.stringify(value))
  }

  #room(size: number): void {
    if (this.#end + size > this.#buffer.length)
      this.#moveTo(Math.max(BUFFER_BYTES, this.length + size, 2 * this.length))
  }

  /** Continues in a new buffer with the frames that have not been taken. */
  #moveTo(bytes: number): void {
    const next = Buffer.allocUnsafeSlow(bytes)
    this.#buffer.copy(next, 0, this.#taken, this.#end)
    this.#buffer = next
    this.#start -= this.#taken
    this.#end -= this.#taken
    this.#taken = 0
  }
}

/** Reads the fields of a frame in the order in which they were written. Errors: BrokenFrame, if it is too short. */
export class FrameReader {
  readonly #frame: Buffer
  #at = 0

  /** `frame` excludes the length. Buffers that are read share its memory. */
  constructor(frame: Buffer) {
    this.#frame = frame
  }

  u8(): number {
    return this.#frame[this.#skip(1)]!
  }

  u32(): number {
    return this.#frame.readUInt32LE(this.#skip(4))
  }

  number(): number {
    return this.#frame.readDoubleLE(this.#skip(8))
  }

  bigint(): bigint {
    return this.#frame.readBigInt64LE(this.#skip(8))
  }

  bytes(): Buffer {
    const start = this.#skip(this.u32())
    return this.#frame.subarray(start, this.#at)
  }

  /** Reads all remaining bytes of the frame. */
  rest(): Buffer {
    return this.#frame.subarray(this.#skip(this.#frame.length - this.#at))
  }

  text(): string {
    const start = this.#skip(this.u32())
    return this.#frame.toString('utf8', start, this.#at)
  }

  json<T>(): T {
    return parseJson<T>(this.text())
  }

  /** Reads the length of a list. Every element takes at least one byte, which bounds the length. */
  count(): number {
    const count = this.u32()
    if (count > this.#frame.length - this.#at) throw new BrokenFrame('a list that is longer than its frame')
    return count
  }

  #skip(size: number): number {
    const start = this.#at
    if (start + size > this.#frame.length) throw new BrokenFrame('a frame ends too soon')
    this.#at = start + size
    return start
  }
}

/** Splits a stream of bytes into frames. */
export class FrameSplitter {
  readonly #limit: number
  #chunks: Buffer[] = []
  #have = 0
  #need = LENGTH_SIZE

  constructor(limit = MAX_FRAME) {
    this.#limit = limit
  }

  /** Calls `each` with every complete frame, without its length. Errors: BrokenFrame; those of `each`. */
  push(chunk: Buffer, each: (frame: Buffer) => void): void {
    let rest = chunk
    // Only a frame that spans chunks is copied. Its length may have to be completed first.
    while (this.#have > 0) {
      const part = rest.subarray(0, this.#need - this.#have)
      rest = rest.subarray(part.length)
      if (part.length > 0) this.#chunks.push(part)
      this.#have += part.length
      if (this.#have < this.#need) return
      this.#split(Buffer.concat(this.#chunks), each)
    }
    this.#split(rest, each)
  }

  #split(bytes: Buffer, each: (frame: Buffer) => void): void {
    let at = 0
    this.#need = LENGTH_SIZE
    while (bytes.length - at >= LENGTH_SIZE) {
      const length = bytes.readUInt32LE(at)
      if (length < HEADER_SIZE || length > this.#limit) throw new BrokenFrame(`a frame of ${length} bytes`)
      this.#need = LENGTH_SIZE + length
      if (bytes.length - at < this.#need) break
      const start = at + LENGTH_SIZE
      at += this.#need
      this.#need = LENGTH_SIZE
      each(bytes.subarray(start, at))
    }
    this.#have = bytes.length - at
    this.#chunks = this.#have > 0 ? [bytes.subarray(at)] : []
  }
}
