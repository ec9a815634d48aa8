/** Lists the input objects of a bulk operation, and reads their records in batches. */

import { hash } from 'node:crypto'
import type { Signal } from '../../../../base/async/signal.ts'
import { Undecodable } from '../../../../base/files/decompress.ts'
import type { DataKey } from '../../../../ports/encryption/data-key.ts'
import { byName, type ObjectEntry, type ObjectStore } from '../../../../ports/objects/objects.ts'
import { decryptedFile } from '../../encryption.ts'
import { contentOf, FileRefused, linesOf } from '../../formats/lines.ts'
import { checkNotReplaced, InputChanged, plannedBytes } from '../../planned-files.ts'
import { BulkFailure } from '../records.ts'
import { JsonSplitter, type RecordText, UNEXPECTED_TOKEN } from './json-splitter.ts'
import type { ParsedRecord, RecordParser } from './record-parser.ts'
import { outputRoot, type PutCheckpoint, type PutParameters, type PutRecord } from './records.ts'

/** Consecutive records of one object. */
export type Batch = {
  records: ParsedRecord[]
  /** The stored bytes of all objects that have been read so far. */
  inputBytes: number
  /** This is set in the last batch of an object. `problem` says why the rest of it cannot be read. */
  end?: { problem?: string }
}

export type Reading = {
  parse: RecordParser
  /** A batch ends with this many records, or with this many KiB of text. */
  batchSize: number
  /** The keys of encrypted exports. */
  keys: DataKey[] | undefined
  /** Throws if the job must stop. */
  signal: Signal
}

const GB = 1024 ** 3
const MAX_OBJECTS = 50_000
const MAX_OBJECT_GB = 5
const MAX_TOTAL_GB = { STANDARD: 100, ACCELERATED: 1024 }
/** A batch also ends after this many reads, so that a cancellation is noticed while blanks or records are skipped. */
const MAX_GROUPS = 1024

export class BulkInput {
  /** Links and special files come last, and each is reported as an error. */
  readonly objects: ObjectEntry[]
  readonly #bucket: ObjectStore
  readonly #source: PutParameters['input']

  /** Errors: BulkFailure if the input exceeds a limit; InputChanged; those of the bucket. */
  static async list(bucket: ObjectStore, record: PutRecord): Promise<BulkInput> {
    const { input, output, tier } = record.parameters
    const ownOutput = input.S3Bucket === output.S3Bucket ? outputRoot(record) : undefined
    const objects: ObjectEntry[] = []
    const refused: ObjectEntry[] = []
    for await (const object of bucket.list(input.S3KeyPrefix ?? '', true)) {
      if (ownOutput && object.name.startsWith(ownOutput)) continue
      if (object.size > MAX_OBJECT_GB * GB)
        throw failure('InputObjectTooLarge', `${object.name} is larger than ${MAX_OBJECT_GB} GB. Split it.`)
      if (object.refusal) refused.push(object)
      else objects.push(object)
      if (objects.length + refused.length > MAX_OBJECTS)
        throw failure('S3ObjectsCountLimitExceeded', `The input has more than ${MAX_OBJECTS} objects.`)
    }
    if (bytesOf(objects) > MAX_TOTAL_GB[tier] * GB)
      throw failure('SizeLimitExceeded', `The input is larger than ${MAX_TOTAL_GB[tier]} GB, the limit of ${tier}.`)
    // The saved digest fixes the order in which the records are numbered, so a listing that matches it stays as it is.
    if (record.input?.digest !== digestOf(objects)) objects.sort(byName)
    if (record.input && record.input.digest !== digestOf(objects))
      throw new InputChanged('A file was added, removed or replaced.')
    return new BulkInput(bucket, input, [...objects, ...refused.sort(byName)])
  }

  private constructor(bucket: ObjectStore, source: PutParameters['input'], objects: ObjectEntry[]) {
    this.#bucket = bucket
    this.#source = source
    this.objects = objects
  }

  /** Records are known by their positions, so a job continues only with an input that has the same digest. */
  summary(): NonNullable<PutRecord['input']> {
    return { bytes: bytesOf(this.objects), digest: digestOf(this.objects) }
  }

  /** Errors: InputChanged; those of the bucket. */
  checkNotReplaced(): Promise<void> {
    return checkNotReplaced(this.#bucket, this.#source.S3KeyPrefix ?? '', this.objects)
  }

  /** Checks the sums of all attempts (INV-B8). Errors: InputChanged. */
  checkConsumed({ object, inputBytes }: PutCheckpoint): void {
    const [files, bytes] = [this.objects.length, bytesOf(this.objects)]
    if (object !== files || inputBytes !== bytes)
      throw new InputChanged(`${object} of ${files} files and ${inputBytes} of ${bytes} bytes were read.`)
  }

  arnOf(object: number): string {
    return `arn:aws:s3:::${this.#source.S3Bucket}/${this.objects[object]!.name}`
  }

  /** Errors: InputChanged; those of the bucket and of the signal. */
  async *batches({ object, index }: Pick<PutCheckpoint, 'object' | 'index'>, reading: Reading): AsyncGenerator<Batch> {
    let bytesBefore = bytesOf(this.objects.slice(0, object))
    for (const [i, entry] of this.objects.slice(object).entries()) {
      yield* this.#batchesOf(entry, i === 0 ? index : 0, bytesBefore, reading)
      bytesBefore += entry.size
    }
  }

  async *#batchesOf(entry: ObjectEntry, skip: number, bytesBefore: number, reading: Reading): AsyncGenerator<Batch> {
    const { parse, batchSize, keys, signal } = reading
    let inputBytes = bytesBefore
    const stored = observed(plannedBytes(this.#bucket, entry), piece => {
      signal.throwIfAborted()
      inputBytes += piece.length
    })
    const records: ParsedRecord[] = []
    let [index, length, groups] = [0, 0, 0]
    const take = (): Batch => {
      length = 0
      return { records: records.splice(0), inputBytes }
    }
    let problem = entry.refusal
    try {
      for await (const texts of entry.size === 0 ? [] : textsOf(decryptedFile(stored, keys), this.#source)) {
        for (const text of texts) {
          if (index++ < skip) continue
          records.push(parse(text))
          length += text.text.length
          if (records.length >= batchSize || length >= batchSize * 1024) yield take()
        }
        if (++groups % MAX_GROUPS === 0) yield take()
      }
    } catch (error) {
      if (error instanceof FileRefused) problem = error.message
      else if (error instanceof Undecodable)
        problem = index === 0 ? 'The S3 object could not be decompressed' : UNEXPECTED_TOKEN
      else throw error
    }
    // The rest of an object with a problem is reported, and fails the operation.
    if (problem !== undefined) inputBytes = bytesBefore + entry.size
    yield { records, inputBytes, end: { problem } }
  }
}

/** Yields the records in groups, because a step of an asynchronous generator costs as much as parsing a small one. */
async function* textsOf(
  pieces: AsyncIterable<Uint8Array>,
  { InputFormat: format, InputCompressionType: compression }: PutParameters['input'],
): AsyncGenerator<Iterable<RecordText>> {
  if (format === 'ION') {
    for await (const line of linesOf(pieces, compression, { format, endsAtLongLine: true })) {
      if (line.text === undefined) throw new FileRefused(line.problem)
      yield [line]
    }
    return
  }
  const splitter = new JsonSplitter()
  for await (const piece of contentOf(pieces, compression)) yield splitter.split(piece)
  splitter.end()
}

async function* observed<T>(source: AsyncIterable<T>, see: (element: T) => void): AsyncGenerator<T> {
  for await (const element of source) {
    see(element)
    yield element
  }
}

/** The digest leaves out links and special files, which come last and have no records. */
function digestOf(objects: ObjectEntry[]): string {
  const files = objects.filter(({ refusal }) => !refusal)
  return hash('sha256', JSON.stringify(files.map(({ name, size, etag }) => [name, size, etag])))
}

function bytesOf(objects: ObjectEntry[]): number {
  return objects.reduce((sum, { size }) => sum + size, 0)
}

function failure(code: string, message: string): BulkFailure {
  return new BulkFailure({ code, message })
}
