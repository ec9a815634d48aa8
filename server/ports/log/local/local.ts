/** The log on a local disk. All partitions of a process share one sequence of segment files, and thus their syncs. */

import { type FileHandle, mkdir, open, rm } from 'node:fs/promises'
import { syncFolder } from '../../../base/files/filesystem.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Logger } from '../../../base/logger.ts'
import { EntrySizes } from '../entry-sizes.ts'
import {
  type LoggedEntry,
  type LogStore,
  LogUnavailable,
  type PartitionLog,
  type Position,
  PositionConflict,
} from '../log.ts'
import { Waiters } from '../waiters.ts'
import type { RecordPlace } from './frame.ts'
import { type Recovered, recoverSegments, segmentPath } from './recovery.ts'
import { GroupWriter } from './writer.ts'

/** `before` is the value of `LocalLogStore.written` before the entry. */
type Place = { segment: number; offset: number; length: number; before: number }

export class LocalLogStore implements LogStore {
  readonly isRemote = false
  /** @internal The bytes of all entries that were recovered or written, including trimmed ones. */
  written = 0
  readonly #folder: string
  readonly #logs = new Map<string, LocalLog>()
  /** The number of untrimmed entries in each segment, oldest segment first. */
  readonly #usage = new Map<number, number>()
  readonly #writer: GroupWriter
  readonly #logger: Logger
  readonly #deleting = new Set<number>()
  #bytes = 0
  #deletions = Promise.resolve()

  /** Opens or creates `folder`. Errors: FatalError if its log is damaged or too new. */
  static async open(folder: string, logger: Logger): Promise<LocalLogStore> {
    await mkdir(folder, { recursive: true })
    const store = new LocalLogStore(folder, await recoverSegments(folder, logger), logger)
    await store.#writer.start()
    await syncFolder(folder)
    return store
  }

  private constructor(folder: string, recovered: Recovered, logger: Logger) {
    this.#folder = folder
    this.#logger = logger
    for (const { number, places } of recovered.segments) {
      for (const place of places) this.#placed(this.log(place.partition), number, place)
    }
    const written = (segment: number, place: RecordPlace) =>
      this.#placed(this.#logs.get(place.partition), segment, place)
    this.#writer = new GroupWriter(folder, recovered.lastSequence, recovered.lastNumber, written, logger)
  }

  async open(partition: string, base: Position): Promise<PartitionLog> {
    const log = this.log(partition)
    log.continueAfter(base)
    return log
  }

  async drop(partition: string): Promise<void> {
    const log = this.#logs.get(partition)
    if (!log) return
    log.trim(log.end())
    log.waiters.end(new LogUnavailable('the partition was dropped'))
    this.#logs.delete(partition)
  }

  partitions(): string[] {
    return [...this.#logs.keys()]
  }

  size(): number {
    return this.#bytes
  }

  async startNewFile(): Promise<() => boolean> {
    await this.#writer.roll()
    const first = this.#writer.current!
    this.deleteUnused()
    return () => [...this.#usage.keys(), ...this.#deleting].every(segment => segment >= first)
  }

  async close(): Promise<void> {
    await this.#writer.close()
    for (const log of this.#logs.values()) log.waiters.end(new LogUnavailable('the log is closed'))
    await this.#deletions
  }

  /** @internal Returns the partition's log, creating it if necessary. */
  log(partition: string): LocalLog {
    let log = this.#logs.get(partition)
    if (!log) this.#logs.set(partition, (log = new LocalLog(partition, this)))
    return log
  }

  /** @internal */
  write(partition: string, position: Position, bytes: Uint8Array): Promise<void> {
    return this.#writer.append({ partition, position, bytes })
  }

  /** @internal Opens a separate handle, so that a segment can be deleted while it is read. */
  openSegment(number: number): Promise<FileHandle> {
    return open(segmentPath(this.#folder, number), 'r')
  }

  /** @internal Adds (1) or removes (-1) an entry in the usage counts. */
  count(place: Place, step: 1 | -1): void {
    this.#usage.set(place.segment, (this.#usage.get(place.segment) ?? 0) + step)
    this.#bytes += step * place.length
  }

  /**
   * @internal Deletes unused segments strictly oldest first, so that a restart never finds a gap in a partition's log.
   */
  deleteUnused(): void {
    for (const [segment, entries] of this.#usage) {
      if (entries > 0 || segment === this.#writer.current) return
      this.#usage.delete(segment)
      this.#delete(segment)
    }
  }

  /** `log` is undefined if the partition was dropped while the entry was being written. */
  #placed(log: LocalLog | undefined, segment: number, { position, offset, length }: RecordPlace): void {
    const place = { segment, offset, length, before: this.written }
    this.written += length
    this.count(place, 1)
    if (log) log.placed(position, place)
    else this.count(place, -1)
  }

  #delete(segment: number): void {
    this.#deleting.add(segment)
    this.#deletions = this.#deletions.then(() => this.#unlinkInOrder())
  }

  /** A segment that cannot be deleted keeps the later ones, because a gap would prevent the next start. */
  async #unlinkInOrder(): Promise<void> {
    try {
      for (const segment of this.#deleting) {
        await rm(segmentPath(this.#folder, segment), { force: true })
        this.#deleting.delete(segment)
      }
    } catch (err) {
      this.#logger.warn({ err }, 'a log file that is no longer needed could not be deleted; it will be tried again')
    }
  }
}

class LocalLog implements PartitionLog {
  readonly depth = 4
  readonly isSilent = false
  readonly waiters = new Waiters()
  readonly #partition: string
  readonly #store: LocalLogStore
  /** The locations of the entries, starting with `#first`. */
  #places: Place[] = []
  readonly #sizes = new EntrySizes()
  #first: Position = 1
  /** The position of the last append, which may not be durable yet. */
  #tail: Position = 0

  constructor(partition: string, store: LocalLogStore) {
    this.#partition = partition
    this.#store = store
  }

  end(): Position {
    return this.#first + this.#places.length - 1
  }

  start(): Position {
    return this.#first
  }

  append(bytes: Uint8Array, expected: Position): Promise<void> {
    if (expected !== this.#tail) {
      return Promise.reject(
        new PositionConflict(`partition ${this.#partition}: expected ${expected}, the log ends at ${this.#tail}`),
      )
    }
    this.#tail += 1
    return this.#store.write(this.#partition, this.#tail, bytes).catch(error => {
      // Later appends in flight fail too, so the log continues from its durable end.
      this.#tail = this.end()
      throw error
    })
  }

  async read(after: Position, maxBytes: number): Promise<LoggedEntry[]> {
    const found: LoggedEntry[] = []
    let bytes = 0
    let open: { number: number; file: FileHandle } | undefined
    try {
      for (let position = Math.max(after + 1, this.#first); bytes < maxBytes; position++) {
        const place = this.#places[position - this.#first]
        if (!place) break
        if (open?.number !== place.segment) {
          await open?.file.close()
          open = { number: place.segment, file: await this.#store.openSegment(place.segment) }
        }
        const entry = Buffer.allocUnsafe(place.length)
        const { bytesRead } = await open.file.read(entry, 0, place.length, place.offset)
        invariant(bytesRead === place.length, `entry ${position} of partition ${this.#partition} is cut short`)
        found.push({ position, bytes: entry })
        bytes += place.length
      }
    } finally {
      await open?.file.close()
    }
    return found
  }

  trim(upTo: Position): void {
    const count = Math.min(upTo, this.end()) - this.#first + 1
    if (count <= 0) return
    for (const place of this.#places.splice(0, count)) this.#store.count(place, -1)
    this.#first += count
    this.#sizes.trim(this.#first - 1)
    this.#store.deleteUnused()
  }

  bytesAfter(position: Position): number {
    return this.#sizes.after(Math.max(position, this.#first - 1))
  }

  pinnedAfter(position: Position): number {
    const next = this.#places[Math.max(0, position + 1 - this.#first)]
    return next ? this.#store.written - next.before : 0
  }

  async refresh(): Promise<void> {}

  resume(end: Position): boolean {
    return end === this.end()
  }

  wait(after: Position, signal?: AbortSignal): Promise<void> {
    return this.waiters.wait(after, this.end(), signal)
  }

  /** See `LogStore.open`. */
  continueAfter(base: Position): void {
    if (this.#places.length > 0 || base < this.#tail) return
    this.#first = base + 1
    this.#tail = base
  }

  /** Adds a record that was found during recovery or has just become durable. */
  placed(position: Position, place: Place): void {
    if (this.#places.length === 0) this.#first = position
    invariant(
      position === this.end() + 1,
      `the log of partition ${this.#partition} jumps from ${this.end()} to ${position}`,
    )
    this.#places.push(place)
    this.#sizes.set(position, place.length)
    if (position > this.#tail) this.#tail = position
    this.waiters.wake(position)
  }
}
