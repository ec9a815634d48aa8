/** Writes the error files and the manifest of a bulk operation in DynamoDB's layout. */

import { promisify } from 'node:util'
import { gzip as gzipSync } from 'node:zlib'
import { doubling, retry } from '../../../../base/async/retry.ts'
import type { Signal } from '../../../../base/async/signal.ts'
import type { Clock } from '../../../../base/clock.ts'
import { RETRY_LIMIT_MS } from '../../../../cluster/jobs/retry-limit.ts'
import type { TableKeys } from '../../../../ports/encryption/table-keys.ts'
import { BucketDenied, type Buckets, type ObjectStore, openExisting } from '../../../../ports/objects/objects.ts'
import { expectedOwner } from '../../bucket-owner.ts'
import { type OutputWriter, outputWriter } from '../../encryption.ts'
import { storageFailure } from '../../storage-failure.ts'
import type { BulkInput } from './input.ts'
import type { ObjectResult } from './object-results.ts'
import { type OutputType, outputRoot, type PutCheckpoint, type PutRecord } from './records.ts'

export type BulkOutputDeps = { buckets: Buckets; clock: Clock; encryption?: TableKeys }

/** Without `index`, the report is about the rest of the object. */
export type Report = { arn: string; index?: number; message: string; newImage?: unknown; oldImage?: unknown }

const FOLDERS: Record<OutputType, string> = { ERROR: 'errors', CONDITION_CHECK_FAILURE: 'condition-check-failures' }
const TYPES = Object.keys(FOLDERS) as OutputType[]
/** Lines are written when they have this many characters, and at every checkpoint. */
const FILE_LENGTH = 8 * 1024 * 1024
/**
 * If a bucket refuses the first file within this time after the start, it is taken to have wrong permissions. Later
 * refusals are retried.
 */
const EARLY_MS = 60_000
const PAUSES = doubling(200, 10_000)

const gzip = promisify(gzipSync)

/** A lasting refusal is noted in the checkpoint, and ends all output. Other errors of the bucket are thrown. */
export class BulkOutput {
  readonly #deps: BulkOutputDeps
  readonly #record: PutRecord
  readonly #progress: Pick<PutCheckpoint, 'outputFiles' | 'outputFailure'>
  readonly #lines: Record<OutputType, string> = { ERROR: '', CONDITION_CHECK_FAILURE: '' }
  readonly #signal: Signal
  #bucket: ObjectStore | undefined

  constructor(deps: BulkOutputDeps, record: PutRecord, progress: PutCheckpoint, signal: Signal) {
    this.#deps = deps
    this.#record = record
    this.#progress = progress
    this.#signal = signal
  }

  /** Deletes the files that an earlier attempt wrote after its last checkpoint, if the bucket allows it. */
  async removeUnsaved(): Promise<void> {
    await this.#withBucket(async bucket => {
      try {
        for (const type of TYPES) {
          const folder = this.#folder(type)
          for await (const { name } of bucket.list(folder))
            if (Number.parseInt(name.slice(`${folder}output-`.length), 10) >= this.#progress.outputFiles[type])
              await bucket.delete(name)
        }
      } catch (error) {
        if (!(error instanceof BucketDenied)) throw error
      }
    })
  }

  async report(type: OutputType, { arn, index, message, newImage, oldImage }: Report): Promise<void> {
    if (!this.#record.parameters.output.OutputType.includes(type)) return
    const line = {
      itemLocation: { inputSourceArn: arn, itemIndex: index },
      errorMessages: [message],
      newImage: newImage && { Item: newImage },
      oldImage: oldImage && { Item: oldImage },
    }
    this.#lines[type] += `${JSON.stringify(line)}\n`
    if (this.#lines[type].length >= FILE_LENGTH) await this.flush()
  }

  async flush(): Promise<void> {
    const { outputFiles } = this.#progress
    for (const type of TYPES.filter(type => this.#lines[type] !== '')) {
      await this.#withBucket(async bucket => {
        const name = `${this.#folder(type)}output-${String(outputFiles[type]).padStart(5, '0')}.json.gz`
        await this.#writerOf(bucket).putData(name, await gzip(this.#lines[type]))
        outputFiles[type] += 1
      })
      this.#lines[type] = ''
    }
  }

  /** `results` lacks the objects that were not begun. */
  async writeManifest(input: BulkInput, results: ObjectResult[]): Promise<void> {
    const lines = input.objects.map(({ etag }, object) => {
      const [records, isComplete] = results[object] ?? [0, false]
      const status = isComplete ? 'FULLY_PROCESSED' : records > 0 ? 'PARTIALLY_PROCESSED' : 'NOT_PROCESSED'
      const processedRanges = records > 0 ? [[0, records - 1]] : []
      return `${JSON.stringify({ inputSourceArn: input.arnOf(object), fileProcessingStatus: status, processedRanges, etag })}\n`
    })
    const name = `${outputRoot(this.#record)}/manifest-files.json`
    await this.#withBucket(bucket => this.#writerOf(bucket).put(name, Buffer.from(lines.join(''))))
  }

  #writerOf(bucket: ObjectStore): OutputWriter {
    const { S3SseAlgorithm: sse = 'AES256', S3SseKmsKeyId: kmsKey } = this.#record.parameters.output
    return outputWriter(bucket, { sse, kmsKey }, this.#deps.encryption)
  }

  #folder(type: OutputType): string {
    return `${outputRoot(this.#record)}-0/output/${FOLDERS[type]}/`
  }

  async #withBucket(work: (bucket: ObjectStore) => Promise<void>): Promise<void> {
    if (this.#progress.outputFailure) return
    const { buckets, clock } = this.#deps
    const { parameters, account, startedAt } = this.#record
    const { S3Bucket, S3BucketOwner } = parameters.output
    const mayPass = TYPES.some(type => this.#progress.outputFiles[type] > 0) || clock.now() - startedAt > EARLY_MS
    const retryIf = (error: Error) => mayPass && error instanceof BucketDenied
    try {
      await retry(clock, { pauseMs: PAUSES, limitMs: RETRY_LIMIT_MS, signal: this.#signal, retryIf }, async () => {
        this.#bucket ??= await openExisting(buckets, S3Bucket, expectedOwner(S3BucketOwner, account))
        await work(this.#bucket)
      })
    } catch (error) {
      const failure = storageFailure(error)
      if (!failure) throw error
      this.#progress.outputFailure = { ...failure, message: `Manifest is not available. ${failure.message}` }
    }
  }
}
