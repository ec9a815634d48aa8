/**
 * A leader announces its appends and trims to the followers in plain NATS messages, which include the entries if they
 * are small. Notices can be lost.
 */

import { atEndOfTurn } from '../../../base/async/end-of-turn.ts'
import type { Clock } from '../../../base/clock.ts'
import { ownCopy } from '../../../base/collections/own-copy.ts'
import type { Position } from '../log.ts'

/** `bytes` is undefined if the entry must be read from the stream. Only entries of a shared stream have a sequence. */
export type NoticedEntry = { position: Position; sequence?: number; bytes: Uint8Array | undefined }
/**
 * `first` is the first position of a log in a shared stream, and `stream` is that stream's ID. A log in its own
 * stream announces only single entries.
 */
export type Notice = { first?: Position; stream?: string; entries: NoticedEntry[] }

/** Followers read larger entries at their own pace, because NATS disconnects slow consumers. */
const INLINE_BYTES = 64 * 1024
const NUMBER_BYTES = 8
/** An entry's head has its position, its sequence, and its length or -1. */
const HEAD_BYTES = 20
/** Under load, notices wait this long, so that followers wake up once for many entries. */
const DELAY_MS = 50

export function noticeOf(position: Position, sequence: number | undefined, bytes: Uint8Array): NoticedEntry {
  return { position, sequence, bytes: bytes.length <= INLINE_BYTES ? bytes : undefined }
}

/** A notice starts with the position of its one entry, or with `-first`. */
export function encodeNotice({ first, stream, entries: noticed }: Notice): Uint8Array {
  // The stream is sent as an entry at position 0.
  const entries = stream === undefined ? noticed : [noticeOf(0, 0, Buffer.from(stream)), ...noticed]
  const headBytes = first === undefined ? 0 : HEAD_BYTES
  const size = entries.reduce((sum, { bytes }) => sum + headBytes + (bytes?.length ?? 0), NUMBER_BYTES)
  const message = Buffer.allocUnsafe(size)
  let at = message.writeDoubleLE(first === undefined ? entries[0]!.position : -first)
  for (const { position, sequence = 0, bytes } of entries) {
    if (headBytes > 0) {
      at = message.writeDoubleLE(position, at)
      at = message.writeDoubleLE(sequence, at)
      at = message.writeInt32LE(bytes?.length ?? -1, at)
    }
    if (bytes) message.set(bytes, at)
    at += bytes?.length ?? 0
  }
  return message
}

export function decodeNotice(data: Uint8Array): Notice {
  // The copy avoids retaining the client's whole receive buffer.
  const message = ownCopy(data)
  const start = message.readDoubleLE()
  if (start > 0) {
    const bytes = message.length > NUMBER_BYTES ? message.subarray(NUMBER_BYTES) : undefined
    return { entries: [{ position: start, bytes }] }
  }
  const entries: NoticedEntry[] = []
  for (let at = NUMBER_BYTES; at < message.length; ) {
    const position = message.readDoubleLE(at)
    const sequence = message.readDoubleLE(at + NUMBER_BYTES)
    const length = message.readInt32LE(at + 2 * NUMBER_BYTES)
    at += HEAD_BYTES
    entries.push({ position, sequence, bytes: length < 0 ? undefined : message.subarray(at, at + length) })
    at += Math.max(0, length)
  }
  if (entries[0]?.position !== 0) return { first: -start, entries }
  return { first: -start, stream: String(entries[0].bytes), entries: entries.slice(1) }
}

/**
 * Sends the notices of all logs of a process together. They wait only while one append follows another without a pause,
 * so the followers of a leader that keeps up with its clients get each entry at once.
 */
export class NoticeSchedule {
  readonly #clock: Clock
  readonly #due = new Set<() => void>()
  #appends = 0
  #cancel: (() => void) | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  appendStarted(): void {
    this.#appends += 1
  }

  /** `announce` sends the notice of the append's log. */
  appendEnded(announce: () => void): void {
    this.#due.add(announce)
    this.#appends -= 1
    // A leader with waiting writes proposes them at the end of this turn, and the check has to come after that.
    atEndOfTurn(this.#clock, () => queueMicrotask(this.#decide))
  }

  readonly #decide = (): void => {
    if (this.#appends === 0) this.#flush()
    else if (this.#due.size > 0) this.#cancel ??= this.#clock.after(DELAY_MS, () => this.#flush())
  }

  #flush(): void {
    this.#cancel?.()
    this.#cancel = undefined
    for (const announce of this.#due) announce()
    this.#due.clear()
  }
}
