/** Long responses are fetched in chunks, so that the receiver sets the pace and other responses can pass. */

import { randomInt } from 'node:crypto'
import type { Clock } from '../../base/clock.ts'
import { invariant } from '../../base/invariant.ts'
import { SHORTEST_CALL_MS } from '../../base/network/network-timeouts.ts'

/** `soon` means that the chunk is not ready and should be requested again. */
export type Chunk = Uint8Array | 'ended' | 'soon'

/** A transfer is cancelled if no chunk is requested for this long. */
const IDLE_MS = 60_000
/** This wait is shorter than the time limit of a call. */
const ANSWER_MS = 3000
invariant(ANSWER_MS < SHORTEST_CALL_MS, 'a chunk must be answered before its caller gives up')

type Transfer = {
  pieces: AsyncIterator<Uint8Array>
  next: Promise<IteratorResult<Uint8Array>> | undefined
  cancel(): void
}

export function randomlyNumbered(clock: Clock): ChunkedResponses {
  return new ChunkedResponses(clock, randomInt(2 ** 47))
}

export class ChunkedResponses {
  readonly #clock: Clock
  readonly #transfers = new Map<number, Transfer>()
  #last: number

  /** Processes must number their transfers differently, or a receiver could get another file's chunks after a crash. */
  constructor(clock: Clock, lastNumber = 0) {
    this.#last = lastNumber
    this.#clock = clock
  }

  open(pieces: AsyncIterable<Uint8Array>): number {
    const number = ++this.#last
    this.#transfers.set(number, { pieces: pieces[Symbol.asyncIterator](), next: undefined, cancel: () => {} })
    this.#wait(number)
    return number
  }

  /** Errors: those of the source; an error if the transfer has ended. */
  async next(number: number): Promise<Chunk> {
    const transfer = this.#transfers.get(number)
    if (!transfer) throw new Error('the transfer has ended')
    this.#wait(number)
    transfer.next ??= transfer.pieces.next()
    const next = await this.#inTime(transfer.next)
    if (!next) return 'soon'
    transfer.next = undefined
    if (!next.done) return next.value
    this.close(number)
    return 'ended'
  }

  close(number: number): void {
    const transfer = this.#transfers.get(number)
    transfer?.cancel()
    this.#transfers.delete(number)
    // The receiver has all that it wants, and this only releases the source.
    transfer?.pieces.return?.().catch(() => {})
  }

  closeAll(): void {
    for (const number of [...this.#transfers.keys()]) this.close(number)
  }

  #wait(number: number): void {
    const transfer = this.#transfers.get(number)!
    transfer.cancel()
    transfer.cancel = this.#clock.after(IDLE_MS, () => this.close(number))
  }

  #inTime<T>(promise: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const cancel = this.#clock.after(ANSWER_MS, () => resolve(undefined))
      promise.then(resolve, reject).finally(cancel)
    })
  }
}
