/** The port to which changes are published. Each shard has one ordered channel. */

/** The shards of a table share `stream`. The names are defined in subjects.ts. */
export type Channel = { stream: string; subject: string; subjects: string }

/** `id` is unique within a channel. Only a ciphertext is given as bytes. */
export type BusMessage = { id: string; headers: Record<string, string>; text: string | Buffer }

/** `place` is the message's sequence number on the bus. */
export type LastMessage = { place: number; id: string }

/** `oldestAt` is in epoch milliseconds. A stream `mayHaveGaps` if it has consumers and has lost messages. */
export type StreamSize = { stream: string; messages: number; bytes: number; oldestAt?: number; mayHaveGaps?: boolean }

export interface ChangeBus {
  /** The size limit of a message text, or undefined before the first connection. */
  readonly maxBytes: number | undefined
  /** Returns undefined for an empty channel. Like all methods, it throws if the bus is unreachable. */
  last(channel: Channel): Promise<LastMessage | undefined>
  /** Returns the epoch milliseconds before which messages were removed, or undefined if none or all were. */
  since(stream: string): Promise<number | undefined>
  /**
   * Appends the messages atomically if the channel's last message is at `after` (0 for none). Returns the place of the
   * last one when it is durable. After an error, the outcome is unknown.
   */
  append(channel: Channel, messages: BusMessage[], after: number): Promise<number>
  /** Returns the sizes of the streams with the given name prefix and subjects. */
  sizes(channels: { streams: string; subjects: string }): Promise<StreamSize[]>
  /**
   * Returns the place from which the messages have about `bytes` and are at most `ageMs` old by the bus's own
   * clock, or undefined if that holds for all.
   */
  firstKept(stream: string, limits: { bytes: number; ageMs: number }): Promise<number | undefined>
  /**
   * Marks the consumers that need messages before `due`, and returns the place before which they may be removed. A
   * consumer that only owes acknowledgements holds that place back, but not for messages before `overdue`.
   */
  markGaps(stream: string, due: number, overdue: number): Promise<number>
  /** Removes the messages before a place. */
  trim(stream: string, before: number): Promise<void>
  /** Returns the names of the marked consumers, as their team knows them. */
  gaps(stream: string): Promise<string[]>
  /** Removes a stream and its consumers, if it exists. */
  remove(stream: string): Promise<void>
  close(): Promise<void>
}
