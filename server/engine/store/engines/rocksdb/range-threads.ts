/**
 * The threads that read the ranges of one priority, because the binding's iterator blocks. They start when they are
 * needed, and end when they are idle.
 */

import { Thread } from '../../../../base/threads/thread.ts'
import type { HashedItems, Span } from '../engine.ts'
import { hashItems } from '../hashed-items.ts'
import { type Opening, openHandle, rangeOf } from './binding.ts'
import { blobFiles } from './blob-files.ts'
import { threadCounters } from './device-reads.ts'
import { closeLast, registryOf } from './last-handle.ts'
import { type PackedRows, type RangeRequest, threadMethods } from './thread-methods.ts'
import { gapOf, timedRange } from './timed-range.ts'

/** A thread takes about 15 MB, so it ends after one to two such periods without a read. */
const IDLE_MS = 30_000
/** More threads help only if the present ones have waited for a device during this share of a window. */
const WAITING_SHARE = 0.25
const WINDOW_MS = 200

export function newThread() {
  return new Thread(
    threadMethods,
    openHandle,
    rangeOf,
    timedRange,
    gapOf,
    blobFiles,
    closeLast,
    registryOf,
    threadCounters,
    hashItems,
  )
}

/** `handles` are the IDs of the databases that the thread has open. */
type Member = { thread: ReturnType<typeof newThread>; handles: Set<number>; wasUsed: boolean }

export class RangeThreads {
  readonly #max: number
  readonly #idleMs: number
  #members: Member[] = []
  /** This resolves when all threads that were idle have closed their handles and ended. */
  #ending = Promise.resolve()
  #timer: NodeJS.Timeout | undefined
  #window = { start: 0, waitedMs: 0 }
  #needsMore = false
  /** A further thread gets no reads until it runs. */
  #starting: Member | undefined

  constructor(max: number, idleMs = IDLE_MS) {
    this.#max = max
    this.#idleMs = idleMs
  }

  get size(): number {
    return this.#members.length
  }

  get backlog(): number {
    return this.#members.reduce((sum, { thread }) => sum + thread.backlog, 0)
  }

  /** The database must stay open until `release` has resolved. */
  async read(id: number, opening: Opening, request: RangeRequest): Promise<PackedRows> {
    const read = await this.#choose(id, opening).call('read', id, opening, request)
    this.#noteWait(read.waitedMs)
    return read
  }

  hash(id: number, opening: Opening, span: Span, maxBytes: number): Promise<HashedItems | undefined> {
    return this.#choose(id, opening).call('hash', id, opening, span, maxBytes)
  }

  /** Closes all handles of a database. */
  async release(id: number): Promise<void> {
    const attached = this.#members.filter(({ handles }) => handles.delete(id))
    await Promise.all([this.#ending, ...attached.map(({ thread }) => thread.call('detach', id))])
  }

  async close(): Promise<void> {
    this.#end(() => true)
    await this.#ending
  }

  #noteWait(ms: number): void {
    const now = performance.now()
    const elapsedMs = now - this.#window.start
    this.#window.waitedMs += ms
    if (elapsedMs < WINDOW_MS) return
    this.#needsMore = this.#window.waitedMs >= WAITING_SHARE * elapsedMs * this.size
    this.#window = { start: now, waitedMs: 0 }
  }

  /** Returns the least busy thread that runs. Only the first thread of all is waited for. */
  #choose(id: number, opening: Opening): Member['thread'] {
    let chosen = this.#members[0] ?? this.#add()
    for (const member of this.#members)
      if (member !== this.#starting && member.thread.backlog < chosen.thread.backlog) chosen = member
    if (chosen.thread.backlog > 0 && this.#needsMore && this.size < this.#max && !this.#starting)
      this.#grow(id, opening)
    chosen.handles.add(id)
    chosen.wasUsed = true
    return chosen.thread
  }

  /** A start takes about 0.2 s of CPU time, so many at once would starve the requests and the lease of a small pod. */
  #grow(id: number, opening: Opening): void {
    const member = (this.#starting = this.#add())
    member.handles.add(id)
    member.wasUsed = true
    // If the database cannot be opened, the thread's first read reports that.
    const started = () => (this.#starting = undefined)
    member.thread.call('attach', id, opening).then(started, started)
  }

  #add(): Member {
    this.#needsMore = false
    const member = { thread: newThread(), handles: new Set<number>(), wasUsed: false }
    this.#members.push(member)
    this.#timer ??= setInterval(() => this.#endIdle(), this.#idleMs).unref()
    return member
  }

  #endIdle(): void {
    this.#end(({ thread, wasUsed }) => !wasUsed && thread.backlog === 0)
    for (const member of this.#members) member.wasUsed = false
  }

  #end(isEnded: (member: Member) => boolean): void {
    const ended = this.#members.filter(isEnded)
    this.#members = this.#members.filter(member => !ended.includes(member))
    const endings = ended.map(async ({ thread, handles }) => {
      await Promise.allSettled([...handles].map(id => thread.call('detach', id)))
      await thread.close()
    })
    this.#ending = Promise.allSettled([this.#ending, ...endings]).then(() => {})
    if (this.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}
