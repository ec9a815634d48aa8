/** Reads frames from a client's socket at the pace that its owner allows, and writes to it once per turn. */
import type { Socket } from 'node:net'
import type { Clock } from '../../../base/clock.ts'
import { errorFrame } from './core/frames.ts'
import { type Frame, FrameParser } from './core/parser.ts'

export type WireEvents = {
  /** It is called for each chunk, before its frames. */
  received(bytes: number): void
  frame(frame: Frame): void
  /** The parser or one of the other events has thrown. */
  failed(error: Error): void
  written(): void
  /** The socket has closed, and the frames that had arrived are handled. */
  finished(): void
}

/** Shorter pauses would wake the process for every few frames. */
const MIN_PAUSE_MS = 10
/**
 * The socket is read ahead by this much during a pause, because Node drops what it has not passed on when a socket is
 * reset. That is room for about 2,000 acknowledgements. A chunk counts as at least `MIN_CHUNK_BYTES`.
 */
const READ_AHEAD_BYTES = 256 * 1024
const MIN_CHUNK_BYTES = 128
/** A client has this long to read the reason for which it is disconnected. */
const FAREWELL_MS = 1000

export class Wire {
  readonly #socket: Socket
  readonly #clock: Clock
  readonly #events: WireEvents
  readonly #parser = new FrameParser()
  /** The chunks that have arrived during a pause. */
  readonly #input: Buffer[] = []
  #inputBytes = 0
  readonly #output: Buffer[] = []
  #pausedUntil = 0
  #cancelPause = () => {}
  /** No further frame is handled. */
  #isEnded = false
  #isClosed = false
  readonly #waiting = new Set<() => void>()
  #readAt = 0

  constructor(socket: Socket, clock: Clock, events: WireEvents) {
    this.#socket = socket
    this.#clock = clock
    this.#events = events
    socket.on('data', (chunk: Buffer) => {
      if (this.#isEnded) return void socket.pause()
      this.#input.push(chunk)
      this.#inputBytes += Math.max(chunk.length, MIN_CHUNK_BYTES)
      this.#read()
    })
    socket.on('drain', () => {
      for (const wake of this.#waiting) wake()
    })
    socket.once('close', () => {
      this.#isClosed = true
      if (this.#isEnded) this.#endPause()
      this.#read()
    })
  }

  /** A client that closes does not wait for its last frames to be handled, so they may still follow. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** The bytes that wait in this process until the client reads them. */
  get unreadBytes(): number {
    return this.#socket.destroyed ? 0 : this.#socket.writableLength
  }

  /** The time for which data has been waiting while the client has read none. */
  get stalledMs(): number {
    return this.unreadBytes === 0 ? 0 : this.#clock.monotonic() - this.#readAt
  }

  send(frame: Buffer): void {
    if (!this.#isEnded && !this.#isClosed && this.#output.push(frame) === 1) this.#clock.soon(() => this.#flush())
  }

  /** Handles no further frame for `ms`. The client's data waits here, then in the kernel, and then in the client. */
  pause(ms: number): void {
    const pauseMs = Math.max(ms, MIN_PAUSE_MS)
    if (ms <= 0 || this.#isEnded || this.#clock.monotonic() + pauseMs <= this.#pausedUntil) return
    this.#pausedUntil = this.#clock.monotonic() + pauseMs
    this.#cancelPause()
    this.#cancelPause = this.#clock.after(pauseMs, () => {
      this.#endPause()
      this.#read()
    })
  }

  /** Returns the frames that have arrived but are not handled yet. Errors: ProtocolError. */
  *rest(): Iterable<Frame> {
    for (let frame = this.#next(); frame && !this.#isEnded; frame = this.#next()) yield frame
  }

  async drained(signal: AbortSignal): Promise<void> {
    if (!this.#socket.writableNeedDrain || signal.aborted) return
    await new Promise<void>(resolve => {
      const wake = () => {
        this.#waiting.delete(wake)
        signal.removeEventListener('abort', wake)
        resolve()
      }
      this.#waiting.add(wake)
      signal.addEventListener('abort', wake)
    })
  }

  /** Ends the connection. Most clients give up for good if they get a `reason`, and reconnect if they get none. */
  end(reason?: string): void {
    if (this.#isEnded) return
    if (reason !== undefined) this.#output.push(errorFrame(reason))
    this.#flush()
    this.#isEnded = true
    this.#socket.end()
    this.#clock.after(FAREWELL_MS, () => this.destroy())
  }

  destroy(): void {
    this.#isEnded = true
    this.#socket.destroy()
  }

  #endPause(): void {
    this.#cancelPause()
    this.#pausedUntil = 0
  }

  #read(): void {
    try {
      while (this.#pausedUntil === 0 && !this.#isEnded) {
        const frame = this.#next()
        if (!frame) break
        this.#events.frame(frame)
      }
    } catch (error) {
      this.#events.failed(error as Error)
    }
    if (this.#isClosed && this.#pausedUntil === 0) this.#events.finished()
    else if (this.#inputBytes >= READ_AHEAD_BYTES) this.#socket.pause()
    else if (!this.#isEnded) this.#socket.resume()
  }

  #next(): Frame | undefined {
    let frame = this.#parser.next()
    while (!frame && this.#input.length > 0) {
      const chunk = this.#input.shift()!
      this.#inputBytes -= Math.max(chunk.length, MIN_CHUNK_BYTES)
      this.#parser.push(chunk)
      this.#events.received(chunk.length)
      frame = this.#parser.next()
    }
    return frame
  }

  #flush(): void {
    const output = this.#output.splice(0)
    if (output.length === 0 || this.#isEnded || this.#isClosed) return
    const taken = () => void (this.#readAt = this.#clock.monotonic())
    if (this.unreadBytes === 0) taken()
    this.#socket.write(output.length === 1 ? output[0]! : Buffer.concat(output), taken)
    this.#events.written()
  }
}
