/** Passes an account's acknowledgements to NATS, in batches that take their turns before the account's pulls. */
import type { Clock } from '../../../base/clock.ts'
import type { Grant } from './access.ts'
import { Refusal } from './core/errors.ts'
import { ACCOUNT } from './core/limits.ts'
import type { AckRequest } from './core/requests.ts'
import type { Upstream } from './upstream.ts'

type Owner = {
  upstream: Upstream
  lookups: { admit(): Promise<void> }
  turn(kind: 'acknowledgements', signal: AbortSignal): Promise<void>
}

/** `isDue` resolves with the highest sequence number that the stream is known to have. */
type Batch = { isDue: Promise<number>; highest: number; closing: AbortController }

export class Acknowledgements {
  readonly #clock: Clock
  readonly #owner: Owner
  /** The batch that waits for each consumer. */
  readonly #batches = new Map<string, Batch>()
  readonly #lastPlaces = new Map<string, number>()
  #waiting = 0

  constructor(clock: Clock, owner: Owner) {
    this.#clock = clock
    this.#owner = owner
  }

  /** Records that a stream has a message at `place`. */
  expect(stream: string, place: number): void {
    this.#lastPlaces.set(stream, Math.max(place, this.#lastPlaces.get(stream) ?? 0))
  }

  /** With `isConfirmed`, it resolves when NATS has stored the acknowledgement. Errors: Refusal. */
  async send(grant: Grant, request: AckRequest, isConfirmed: boolean): Promise<void> {
    const key = `${grant.stream}.${request.consumer}`
    const hasRoom = this.#batches.has(key) || this.#batches.size < ACCOUNT.waitingAckBatches
    if (!hasRoom || this.#waiting >= ACCOUNT.waitingAcks)
      throw new Refusal(429, 'too many acknowledgements are waiting')
    const batch = this.#batches.get(key) ?? this.#begin(key, grant)
    batch.highest = Math.max(batch.highest, request.place)
    this.#waiting += 1
    const lastPlace = await batch.isDue.finally(() => (this.#waiting -= 1))
    // An acknowledgement beyond the stream's end is refused here, because NATS would log a warning for each.
    if (request.place > lastPlace) throw new Refusal(400, 'the stream has no such message')
    await this.#owner.upstream.acknowledge(grant, request, isConfirmed)
  }

  /** Sends what is waiting at once, because the server stops. The senders get the errors. */
  async flush(): Promise<void> {
    const batches = [...this.#batches.values()]
    for (const { closing } of batches) closing.abort()
    await Promise.allSettled(batches.map(({ isDue }) => isDue))
    await new Promise<void>(resolve => this.#clock.soon(resolve))
  }

  #begin(key: string, grant: Grant): Batch {
    const closing = new AbortController()
    const wait = async () => {
      await new Promise<void>(resolve => this.#clock.soon(resolve))
      await this.#owner.turn('acknowledgements', closing.signal)
      this.#batches.delete(key)
      // The change may have come through another server.
      if (batch.highest > (this.#lastPlaces.get(grant.stream) ?? 0)) await this.#readLastPlace(grant)
      return this.#lastPlaces.get(grant.stream) ?? 0
    }
    const batch: Batch = { isDue: wait(), highest: 0, closing }
    this.#batches.set(key, batch)
    return batch
  }

  async #readLastPlace(grant: Grant): Promise<void> {
    await this.#owner.lookups.admit()
    const { state } = await this.#owner.upstream.askStream('STREAM.INFO', grant, {})
    if (!state) throw new Refusal(503, 'the stream is unavailable')
    this.expect(grant.stream, (state as { last_seq: number }).last_seq)
  }
}
