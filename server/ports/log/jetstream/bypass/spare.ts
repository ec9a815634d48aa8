/**
 * A log's subject in a spare stream, where entries wait while the log's own stream has no leader. A message has the ID
 * of an attempt, a position and the entry. An empty message is a seal.
 */
import type { LoggedEntry } from '../../log.ts'
import type { Address, Publication, Streams } from '../streams.ts'

/** The ID of an attempt is a UUID. */
const ID_BYTES = 36
const HEAD_BYTES = ID_BYTES + 8

export class Spare {
  readonly #streams: Streams
  readonly #address: Address

  constructor(streams: Streams, address: Address) {
    this.#streams = streams
    this.#address = address
  }

  /**
   * Stores an entry if the attempt's last message, which has the sequence `after`, is still the last of the subject.
   * Returns the new sequence. After an error, the attempt must not continue.
   */
  append(attempt: string, { position, bytes }: LoggedEntry, after: number | undefined): Promise<number> {
    const data = Buffer.alloc(HEAD_BYTES + bytes.length)
    data.write(attempt, 0, ID_BYTES, 'latin1')
    data.writeDoubleLE(position, ID_BYTES)
    data.set(bytes, HEAD_BYTES)
    return this.#publish({ data, expects: after === undefined ? undefined : { of: 'subject', last: after } })
  }

  /** Ends every attempt that has begun, and returns the seal's sequence. */
  seal(): Promise<number> {
    return this.#publish({ data: new Uint8Array() })
  }

  /** Yields the entries of an attempt. It fails unless it reaches the seal, because a server can lag. */
  async *entries(attempt: string, seal: number): AsyncIterable<LoggedEntry> {
    for (let from = 1; ; ) {
      const message = await this.#streams.next(this.#address, from)
      if (!message) throw new Error('the seal of the bypass cannot be read')
      if (message.sequence >= seal) return
      const data = Buffer.from(message.data)
      if (data.toString('latin1', 0, ID_BYTES) === attempt)
        yield { position: data.readDoubleLE(ID_BYTES), bytes: data.subarray(HEAD_BYTES) }
      from = message.sequence + 1
    }
  }

  /** Call this only after a commit that came after the seal has left the log's claim without a bypass. */
  purge(seal: number): Promise<void> {
    return this.#streams.purge(this.#address.stream, { subject: this.#address.subject, before: seal + 1 })
  }

  async #publish(publication: Publication): Promise<number> {
    const receipt = await this.#streams.publish(this.#address, publication)
    if (receipt.kind === 'stored') return receipt.sequence
    throw new Error(receipt.kind === 'unknown' ? receipt.reason : 'the bypass was sealed')
  }
}
