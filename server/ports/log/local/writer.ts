/**
 * Group commit: all waiting records are written as one group, with one O_DSYNC write in the thread pool. Segments are
 * filled with zeros in advance, because a write that does not grow the file is about 1.5 times as fast.
 */

import { constants, write as writeFile } from 'node:fs'
import { type FileHandle, open, unlink } from 'node:fs/promises'
import { promisify } from 'node:util'
import { syncFolder } from '../../../base/files/filesystem.ts'
import type { Logger } from '../../../base/logger.ts'
import { LogUnavailable } from '../log.ts'
import {
  encodeGroup,
  type LogRecord,
  type RecordPlace,
  recordSize,
  SEGMENT_HEADER_SIZE,
  segmentHeader,
} from './frame.ts'
import { segmentPath } from './recovery.ts'

const write = promisify(writeFile)

const SEGMENT_SIZE = 16 * 1024 * 1024
/** The size limit of a group bounds how long its first record waits for the others. */
const GROUP_SIZE = 2 * 1024 * 1024

type Waiting = { record: LogRecord; resolve: () => void; reject: (error: Error) => void }
type Segment = { number: number; file: FileHandle; end: number }

/** Receives the location of a durable record before its append resolves. */
export type Written = (segment: number, place: RecordPlace) => void

export class GroupWriter {
  readonly #folder: string
  readonly #written: Written
  readonly #logger: Logger
  #sequence: number
  #nextNumber: number
  #segment: Segment | undefined
  #spare: Promise<Segment> | undefined
  #waiting: Waiting[] = []
  readonly #rolls: ((rolled: Promise<unknown>) => void)[] = []
  #busy: Promise<void> | undefined
  #closed: Error | undefined
  /** The length of a failed write at the end of the segment, until it has been erased. */
  #tornBytes = 0
  #isFailing = false

  constructor(folder: string, lastSequence: number, lastNumber: number, written: Written, logger: Logger) {
    this.#folder = folder
    this.#sequence = lastSequence
    this.#nextNumber = lastNumber + 1
    this.#written = written
    this.#logger = logger
  }

  /** Number of the segment being written, which must not be deleted. */
  get current(): number | undefined {
    return this.#segment?.number
  }

  /** Makes the first segment ready. */
  async start(): Promise<void> {
    this.#segment = await this.#allocate()
  }

  append(record: LogRecord): Promise<void> {
    if (this.#closed) return Promise.reject(this.#closed)
    return new Promise((resolve, reject) => {
      this.#waiting.push({ record, resolve, reject })
      // Wait for the rest of this turn of the event loop: its requests share one write.
      this.#busy ??= new Promise<void>(setImmediate).then(() => this.#drain())
    })
  }

  /** Continues in a new segment, unless the current one is empty. */
  async roll(): Promise<void> {
    if (this.#closed) throw this.#closed
    if (this.#segment!.end === SEGMENT_HEADER_SIZE) return
    // Appends continue while the new segment is filled.
    this.#prepareSpare()
    // The switch tries again, and reports its error.
    await this.#spare!.catch(() => (this.#spare = undefined))
    await new Promise<unknown>(resolve => {
      this.#rolls.push(resolve)
      this.#busy ??= Promise.resolve().then(() => this.#drain())
    })
  }

  /** Switches segments between two groups. The callers of `roll` receive any error. */
  async #rollNow(): Promise<void> {
    const rolled = this.#closed ? Promise.reject(this.#closed) : this.#segmentFor(SEGMENT_SIZE)
    for (const resolve of this.#rolls.splice(0)) resolve(rolled)
    await rolled.catch(() => {})
  }

  async close(): Promise<void> {
    await this.#busy
    this.#closed ??= new LogUnavailable('the log is closed')
    await this.#segment?.file.close()
    // A spare that could not be created has left nothing to remove.
    const spare = await this.#spare?.catch(() => undefined)
    if (!spare) return
    await spare.file.close()
    await unlink(segmentPath(this.#folder, spare.number))
  }

  async #drain(): Promise<void> {
    while (this.#waiting.length > 0 || this.#rolls.length > 0) {
      if (this.#rolls.length > 0) {
        await this.#rollNow()
        continue
      }
      const group = this.#takeGroup()
      const { bytes, places } = encodeGroup(
        this.#sequence + 1,
        group.map(waiting => waiting.record),
      )
      const segment = await this.#segmentFor(bytes.length).catch(error => this.#fail(error, group))
      if (!segment) continue
      await this.#writeGroup(segment, bytes, places).then(
        () => this.#acknowledge(segment, places, group),
        error => this.#fail(error, group),
      )
    }
    this.#busy = undefined
  }

  #acknowledge(segment: Segment, places: RecordPlace[], group: Waiting[]): void {
    if (this.#isFailing) this.#logger.info({}, 'the log accepts writes again')
    this.#isFailing = false
    for (const [index, waiting] of group.entries()) {
      this.#written(segment.number, places[index]!)
      waiting.resolve()
    }
  }

  /** Rejects the group and all waiting records. The next append tries again. */
  #fail(cause: Error, group: Waiting[]): undefined {
    if (!this.#isFailing)
      this.#logger.error({ err: cause }, 'the log cannot be written; writes fail until the disk accepts them again')
    this.#isFailing = true
    const error = new LogUnavailable(`the log cannot be written: ${cause.message}`, { cause })
    for (const waiting of [...group, ...this.#waiting.splice(0)]) waiting.reject(error)
  }

  #takeGroup(): Waiting[] {
    let size = 0
    let count = 0
    while (count < this.#waiting.length && (count === 0 || size < GROUP_SIZE))
      size += recordSize(this.#waiting[count++]!.record)
    return this.#waiting.splice(0, count)
  }

  async #writeGroup(segment: Segment, bytes: Buffer, places: RecordPlace[]): Promise<void> {
    this.#tornBytes = bytes.length
    await writeWhole(segment.file, bytes, segment.end)
    this.#tornBytes = 0
    for (const place of places) place.offset += segment.end
    segment.end += bytes.length
    this.#sequence += 1
    if (segment.end > SEGMENT_SIZE / 2) this.#prepareSpare()
  }

  async #segmentFor(size: number): Promise<Segment> {
    const segment = this.#segment!
    // Any part of a failed write may be on the disk. Nothing follows it until zeros have durably replaced it.
    if (this.#tornBytes > 0) await writeWhole(segment.file, Buffer.alloc(this.#tornBytes), segment.end)
    this.#tornBytes = 0
    // A group that is larger than a segment extends the file.
    if (segment.end + size <= SEGMENT_SIZE || segment.end === SEGMENT_HEADER_SIZE) return segment
    this.#prepareSpare()
    const next = await this.#spare!.finally(() => (this.#spare = undefined))
    this.#segment = next
    await segment.file.close()
    return next
  }

  async #allocate(): Promise<Segment> {
    const number = this.#nextNumber++
    const path = segmentPath(this.#folder, number)
    try {
      await fillSegment(path)
      await syncFolder(this.#folder)
      return { number, file: await open(path, constants.O_RDWR | constants.O_DSYNC), end: SEGMENT_HEADER_SIZE }
    } catch (error) {
      // An incomplete segment only wastes space. If it stays, the next start removes it.
      await unlink(path).catch(() => {})
      throw error
    }
  }

  #prepareSpare(): void {
    this.#spare ??= this.#allocate()
    // A failure is handled when the spare is needed.
    this.#spare.catch(() => {})
  }
}

/** A short write is continued, so that the system reports its cause. */
async function writeWhole({ fd }: FileHandle, bytes: Uint8Array, at: number): Promise<void> {
  for (let done = 0; done < bytes.length; )
    done += (await write(fd, bytes, done, bytes.length - done, at + done)).bytesWritten
}

/** Fills a segment in small synced pieces, so that concurrent groups wait for at most one piece. */
async function fillSegment(path: string): Promise<void> {
  const file = await open(path, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_DSYNC)
  try {
    const piece = Buffer.alloc(512 * 1024)
    for (let at = 0; at < SEGMENT_SIZE; at += piece.length) await writeWhole(file, piece, at)
    await writeWhole(file, segmentHeader(), 0)
    await file.sync()
  } finally {
    await file.close()
  }
}
