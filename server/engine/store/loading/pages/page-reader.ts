/**
 * Reads pages into the system's cache on Node's thread pool, many at a time, because a network disk is fast only then.
 * Those threads run no JavaScript, so each takes a few kilobytes and a read costs little CPU.
 */
import { close, closeSync, open, read, readSync } from 'node:fs'
import { promisify } from 'node:util'
import { PAGE_SIZE } from '../../layout/keyed-rows.ts'
import { DeviceWaits } from './device-waits.ts'

/** The priorities, highest first. */
const PRIORITIES = ['writes', 'requests', 'scans', 'background'] as const
export type ReadPriority = (typeof PRIORITIES)[number]

/** bin/tavola.js gives the pool 64 threads. The others stay free for the log and for other work. */
const MAX_RUNNING = 56
/** One read covers up to this many consecutive pages. */
export const MAX_RUN = 32

type File = { descriptor: Promise<number | undefined>; opened?: number; reads: Set<Promise<number>> }
type Read = { file: File; first: number; count: number; resolve(ms: number): void }

export class PageReader {
  readonly #queues: Record<ReadPriority, Read[]> = { writes: [], requests: [], scans: [], background: [] }
  readonly #files = new Map<string, File>()
  /** All threads read into one buffer, because its content is never used. */
  #discarded: Buffer | undefined
  readonly #peeked = Buffer.alloc(PAGE_SIZE)
  readonly #waits = new DeviceWaits()
  #running = 0
  #turn = 0

  backlog(priority: ReadPriority): number {
    return this.#queues[priority].length
  }

  /** Resolves with the time for which the read has waited for a device, or with 0. It never rejects. */
  load(path: string, first: number, count: number, priority: ReadPriority): Promise<number> {
    const file = this.#files.get(path) ?? this.#open(path)
    const { promise, resolve: settle } = Promise.withResolvers<number>()
    const resolve = (ms: number) => {
      file.reads.delete(promise)
      settle(ms)
    }
    const enqueue = () => {
      this.#queues[priority].push({ file, first, count, resolve })
      this.#dispatch()
    }
    file.reads.add(promise)
    if (file.opened !== undefined) enqueue()
    else void file.descriptor.then(opened => (opened === undefined ? resolve(0) : enqueue()))
    return promise
  }

  /** Returns a loaded page in a buffer that the next call reuses, or undefined if it cannot be read. */
  peek(path: string, page: number): Buffer | undefined {
    const descriptor = this.#files.get(path)?.opened
    if (descriptor === undefined) return undefined
    return readSync(descriptor, this.#peeked, 0, PAGE_SIZE, offsetOf(page)) === PAGE_SIZE ? this.#peeked : undefined
  }

  /** Cancels the waiting reads of a file, and resolves when its running ones have ended. */
  async drain(path: string): Promise<void> {
    const file = this.#files.get(path)
    if (!file) return
    for (const priority of PRIORITIES) {
      for (const read of this.#queues[priority]) if (read.file === file) read.resolve(0)
      this.#queues[priority] = this.#queues[priority].filter(read => read.file !== file)
    }
    await Promise.all(file.reads)
  }

  /** Call this only after SQLite has closed the file, because closing any descriptor drops the process's locks on it. */
  async close(path: string): Promise<void> {
    await this.drain(path)
    const file = this.#files.get(path)
    this.#files.delete(path)
    const descriptor = await file?.descriptor
    // The descriptor has only read, so a failure to close it loses nothing.
    if (descriptor !== undefined) await promisify(close)(descriptor).catch(() => {})
  }

  /** Works like `close`, unless the file is being read. Closing a descriptor that has only read does not wait. */
  closeNow(path: string): void {
    const file = this.#files.get(path)
    if (file?.opened === undefined || file.reads.size > 0) return
    this.#files.delete(path)
    closeSync(file.opened)
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#files.keys()].map(path => this.close(path)))
  }

  #open(path: string): File {
    const descriptor = promisify(open)(path, 'r').then(
      opened => (file.opened = opened),
      // The next read tries again.
      () => void this.#files.delete(path),
    )
    const file: File = { descriptor, reads: new Set() }
    this.#files.set(path, file)
    return file
  }

  #dispatch(): void {
    while (this.#running < MAX_RUNNING) {
      const next = this.#next()
      if (!next) return
      const { file, first, count, resolve } = next
      const start = this.#waits.begin()
      this.#running += 1
      this.#discarded ??= Buffer.allocUnsafeSlow(MAX_RUN * PAGE_SIZE)
      // If the read fails, then the statement that follows meets the same error and reports it.
      read(file.opened!, this.#discarded, 0, count * PAGE_SIZE, offsetOf(first), () => {
        this.#running -= 1
        resolve(this.#waits.end(start, count))
        this.#dispatch()
      })
    }
  }

  /** Scans and background tasks leave half of the threads to the others. They get every eighth turn, so none starves. */
  #next(): Read | undefined {
    const { writes, requests, scans, background } = this.#queues
    const bulk = this.#turn % 16 === 0 && background.length > 0 ? background : scans.length > 0 ? scans : background
    if (bulk.length > 0 && this.#turn++ % 8 === 0 && writes.length + requests.length > 0) return bulk.shift()
    return writes.shift() ?? requests.shift() ?? (this.#running < MAX_RUNNING / 2 ? bulk.shift() : undefined)
  }
}

/** Pages are numbered from 1. */
function offsetOf(page: number): number {
  return Math.max(0, page - 1) * PAGE_SIZE
}
