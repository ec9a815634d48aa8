/**
 * Converts a snapshot of a partition file to the layout of format 5: it copies all rows, reads them back, and compares
 * digests. Cells are copied and hashed as they are stored, so no data key is needed. This runs on a thread.
 */
import { createHash, type Hash } from 'node:crypto'
import { damageError } from '../failure.ts'
import { NewFile, readBack } from './new-file.ts'
import { OldFile, type Row, type Rows } from './old-file.ts'

/** `to` is created. */
export type ConversionJob = { partition: string; from: string; to: string }

/** `bytes` were copied or verified in this step. `share` is the finished part of the job, of which copying is half. */
export type ConversionStep = { bytes: number; share: number; isDone: boolean }

/** Each row counts with this much more than its values, so that a step of tiny rows is not much longer than others. */
const ROW_BYTES = 64
/** SQLite's primary result code for a violated constraint. */
const CONSTRAINT = 19

/** See `Converter`. */
export function conversionMethods() {
  let steps: Generator<ConversionStep, ConversionStep> | undefined
  return {
    step: (job: ConversionJob, maxBytes: number): ConversionStep => (steps ??= convert(job, maxBytes)).next().value,
    end(): void {
      const ending = steps
      steps = undefined
      ending?.return({ bytes: 0, share: 0, isDone: false })
    },
  }
}

function* convert({ from, to }: ConversionJob, maxBytes: number): Generator<ConversionStep, ConversionStep> {
  const [copied, verified] = [new Digests(), new Digests()]
  let reported = 0
  const isStepFull = () => copied.bytes + verified.bytes - reported >= maxBytes
  const step = (share: number) => {
    const bytes = copied.bytes + verified.bytes - reported
    reported += bytes
    return { bytes, share, isDone: false }
  }
  const old = new OldFile(from)
  let file: NewFile | undefined
  try {
    file = new NewFile(to, old.version)
    for (const rows of old.contents) {
      const write = file.writerOf(rows)
      for (const row of old.read(rows)) {
        write(row)
        copied.add(rows, row)
        if (!isStepFull()) continue
        file.sync()
        yield step(Math.min(0.49, copied.bytes / old.bytes / 2))
      }
    }
    old.checkTotals()
    file.finish()
  } catch (error) {
    const { errcode = 0, message } = error as Error & { errcode?: number }
    // The old tables have the same constraints.
    throw (errcode & 0xff) === CONSTRAINT ? damageError(`a row is malformed: ${message}`) : error
  } finally {
    old.close()
    file?.close()
  }
  for (const [rows, row] of readBack(to, old.contents)) {
    verified.add(rows, row)
    if (isStepFull()) yield step(Math.min(0.99, 0.5 + verified.bytes / copied.bytes / 2))
  }
  for (const rows of old.contents)
    if (copied.of(rows) !== verified.of(rows))
      throw new Error(`the digests of ${rows.index ?? rows.table} differ between the old and the new file`)
  return { ...step(1), isDone: true }
}

/** Keeps a SHA-256 of each table's rows. Unlike those of ../digests.ts, they cover ciphertexts and the log tail. */
class Digests {
  bytes = 0
  readonly #hashes = new Map<Rows, Hash>()

  /** Types and lengths come first, so the encoding is unambiguous. */
  add(rows: Rows, row: Row): void {
    let hash = this.#hashes.get(rows)
    if (!hash) this.#hashes.set(rows, (hash = createHash('sha256')))
    hash.update(`${row.map(value => `${typeof value} ${isLong(value) ? value.length : value}`)};`)
    this.bytes += ROW_BYTES
    for (const value of row.filter(isLong)) {
      hash.update(value)
      this.bytes += value.length
    }
  }

  of(rows: Rows): string | undefined {
    return this.#hashes.get(rows)?.digest('base64')
  }
}

function isLong(value: Row[number]): value is string | NodeJS.NonSharedUint8Array {
  return typeof value === 'string' || value instanceof Uint8Array
}
