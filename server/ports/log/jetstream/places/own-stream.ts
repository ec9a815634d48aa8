/** A log in a stream of its own, whose sequence numbers are the positions. A fence ends the stream when the log moves. */
import { type LoggedEntry, LogLost, type Position } from '../../log.ts'
import type { Extent } from '../../remote-log.ts'
import type { AppendOutcome } from '../appender.ts'
import { type Address, type Message, type NatsStreams, unknown } from '../streams.ts'

/** A read has met the fence. The entries after `end` are in the shared stream `to`. */
export class LogMoved extends Error {
  readonly to: string
  readonly end: Position

  constructor(to: string, end: Position) {
    super(`the log has moved to ${to}`)
    this.to = to
    this.end = end
  }
}

export class OwnStream {
  readonly address: Address
  readonly #streams: NatsStreams
  /** The last sequence, if it is known to be an entry and not the fence. */
  #end: Position | undefined

  constructor(streams: NatsStreams, address: Address) {
    this.#streams = streams
    this.address = address
  }

  /** Records an entry that another process has announced. */
  noticed(position: Position): void {
    this.#end = position
  }

  async send(position: Position, data: Uint8Array): Promise<AppendOutcome> {
    // The previous position may have been learned from the shared stream. Here it would be that of the fence.
    if ((this.#end ?? -1) < position - 1) {
      const known = await this.extent().catch(({ message }: Error) => unknown(message))
      if ('kind' in known) return known
      if (known.end < position - 1) return unknown(`the log ends at ${known.end}`)
    }
    const receipt = await this.#streams.publish(this.address, { data, expects: { of: 'stream', last: position - 1 } })
    if (receipt.kind === 'unknown') return receipt
    // If the stream ends earlier, it has not caught up yet, and the append is retried.
    if (receipt.kind === 'refused')
      return receipt.last >= position ? { kind: 'taken' } : unknown(`the log ends at ${receipt.last}`)
    if (receipt.sequence !== position) return unknown(`stored at ${receipt.sequence} instead of ${position}`)
    this.#end = position
    return receipt
  }

  /** Tries to append the fence, after which every append fails. `extent` shows whether it has succeeded. */
  async fence(movedTo: string): Promise<void> {
    if (this.#end === undefined) return
    const expects = { of: 'stream' as const, last: this.#end }
    await this.#streams.publish(this.address, { data: new Uint8Array(), movedTo, expects })
  }

  /** Errors: LogMoved; LogLost. */
  async extent(): Promise<Extent> {
    const state = await this.#streams.state(this.address.stream)
    if (!state) throw new LogLost(`the stream ${this.address.stream} is gone from NATS`)
    const { first, last, messages } = state
    // An end that counted the fence would allow an append after it.
    if (messages > 0 && last !== this.#end && !(await this.entry(last))) throw new Error(`entry ${last} is not there`)
    this.#end = last
    return { first: messages === 0 ? last + 1 : first, end: last }
  }

  /** Returns the first position, or undefined if the stream is deleted. */
  async first(): Promise<Position | undefined> {
    return (await this.#streams.state(this.address.stream))?.first
  }

  /** Errors: LogMoved; LogLost. */
  async entry(position: Position): Promise<Uint8Array | undefined> {
    const message = await this.#streams.next(this.address, position)
    checkNoFence(message)
    return message?.sequence === position ? message.data : undefined
  }

  /** Errors: LogMoved. */
  async page(first: Position, maxBytes: number): Promise<LoggedEntry[]> {
    const messages = await this.#streams.page(this.address, first, maxBytes)
    checkNoFence(messages[0])
    return messages.flatMap(({ sequence, data, movedTo }) => (movedTo ? [] : { position: sequence, bytes: data }))
  }

  /** Deletes the entries before `first`. */
  purge(first: Position): Promise<void> {
    return this.#streams.purge(this.address.stream, { before: first })
  }

  delete(): Promise<void> {
    return this.#streams.delete(this.address.stream)
  }
}

function checkNoFence(message: Message | undefined): void {
  if (message?.movedTo) throw new LogMoved(message.movedTo, message.sequence - 1)
}
