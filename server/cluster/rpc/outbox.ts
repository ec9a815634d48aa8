/** The outgoing frames of a socket. Those of one turn of the event loop are written together. */
import type { Socket } from 'node:net'
import type { Clock } from '../../base/clock.ts'
import { FrameWriter } from './frames.ts'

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
    if (this.#scheduled) return
    this.#scheduled = true
    this.#clock.soon(() => {
      this.#scheduled = false
      this.#flush()
    })
  }

  #flush(): void {
    if (this.#socket && this.frames.length > 0) this.#socket.write(this.frames.take())
  }
}
