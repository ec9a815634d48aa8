/** The outgoing frames of a socket. Those of one turn of the event loop are written together, unless they are many. */
import type { Socket } from 'node:net'
import type { Clock } from '../../base/clock.ts'
import { FrameWriter } from './frames.ts'

/** This much is sent at once, so that the buffer need not grow and the peer can begin its work. */
const FLUSH_BYTES = 64 * 1024

export class Outbox {
  readonly frames: FrameWriter
  readonly #clock: Clock
  #socket: Socket | undefined
  #scheduled = false

  constructor(clock: Clock, limit: number) {
    this.frames = new FrameWriter(limit)
    this.#clock = clock
  }

  /** The number of bytes that have not been sent. */
  get waiting(): number {
    return this.frames.length + (this.#socket?.writableLength ?? 0)
  }

  /** Sends the queued frames and all later ones to the socket. */
  open(socket: Socket): void {
    this.#socket = socket
    this.#flush()
  }

  /** Call this after adding a frame. */
  schedule(): void {
    if (this.frames.length >= FLUSH_BYTES) this.#flush()
    if (this.#scheduled) return
    this.#scheduled = true
    this.#clock.soon(() => {
      this.#scheduled = false
      this.#flush()
    })
  }

  #flush(): void {
    if (!this.#socket || this.frames.length === 0) return
    this.#socket.write(this.frames.take())
    // Usually the kernel has copied everything. New buffers would make the garbage collector run much more often.
    if (this.#socket.writableLength === 0) this.frames.reuse()
  }
}
