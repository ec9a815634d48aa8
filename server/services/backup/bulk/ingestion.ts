/** Takes a bulk operation from its last checkpoint to the end of its input, one batch after the other. */

import type { Signal } from '../../../base/async/signal.ts'
import { type Clock, sleep } from '../../../base/clock.ts'
import { Pacer } from '../../../base/load/pacer.ts'
import type { Count } from '../../../cluster/jobs/job-runner.ts'
import { unlockedSchemaOf } from '../../../cluster/state/tables/table-encryption.ts'
import { type BulkPut, billedBytes } from '../../../engine/partition/bulk-put.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import type { Attempt } from './attempt.ts'
import type { Batch, BulkInput } from './input.ts'
import { BulkOutput, type BulkOutputDeps } from './output.ts'
import { type CheckJson, recordParser } from './record-parser.ts'
import { BulkFailure, type Checkpoint, MAX_DURATION_MS } from './records.ts'
import type { BulkWriter } from './writer.ts'

export type IngestionDeps = BulkOutputDeps & { clock: Clock; encryption?: TableKeys; checkJson: CheckJson }

export type JobParts = { attempt: Attempt; writer: BulkWriter; signal: Signal; count: Count }

/** Larger batches are hardly faster, and make requests wait longer. */
const MAX_BATCH = 512
/** With MaxWriteRequestUnits, the units of one second are spread over about this many batches. */
const BATCHES_PER_SECOND = 8
const CHECKPOINT_MS = 1000
/** A checkpoint is also saved after this many records, which limits the size of receipts. */
const CHECKPOINT_RECORDS = 16_384
const PAUSE_MS = 100
const LEAST_PAUSE_MS = 0.01

const REMAINDER = 'Remainder of the file will not be processed.'

export class Ingestion {
  /** The state after the last finished batch. */
  readonly progress: Checkpoint
  readonly #deps: IngestionDeps
  readonly #parts: JobParts
  readonly #input: BulkInput
  readonly #output: BulkOutput
  readonly #pacer: Pacer
  /** This is a monotonic time. */
  #savedAt: number

  constructor(deps: IngestionDeps, parts: JobParts, input: BulkInput) {
    this.#deps = deps
    this.#parts = parts
    this.#input = input
    this.progress = structuredClone(parts.attempt.record.checkpoint)
    this.#output = new BulkOutput(deps, parts.attempt.record, this.progress, parts.signal)
    this.#pacer = new Pacer(deps.clock, parts.attempt.record.parameters.maxUnits ?? Number.POSITIVE_INFINITY)
    this.#savedAt = deps.clock.monotonic()
  }

  /** Returns at the end of the input, or when the operation is cancelled. The next batch is read while one is written. */
  async run(): Promise<void> {
    const { attempt, writer, signal } = this.#parts
    const { parameters } = attempt.record
    if (attempt.record.attempt > 1) await this.#output.removeUnsaved()
    const { table } = await writer.fence()
    const batches = this.#input.batches(this.progress, {
      parse: await recordParser(parameters, await unlockedSchemaOf(table, this.#deps.encryption), this.#deps.checkJson),
      batchSize: Math.min(MAX_BATCH, (parameters.maxUnits ?? Number.POSITIVE_INFINITY) / BATCHES_PER_SECOND),
      keys: this.#deps.encryption?.settings.outputKeys,
      signal,
    })
    let writing = Promise.resolve()
    try {
      for await (const batch of batches) {
        await writing
        await this.#awaitCapacity()
        if (this.#isCancelled()) return
        writing = this.#write(batch)
        // The error is thrown where the promise is awaited.
        writing.catch(() => {})
      }
    } finally {
      await writing
    }
    this.#input.checkConsumed(this.progress)
  }

  /** Saves the last checkpoint and writes the manifest. */
  async finish(): Promise<void> {
    await this.#save()
    await this.#output.writeManifest(this.#input, [...this.#parts.attempt.objects, [this.progress.index, false]])
  }

  /** After a restart, a cancelled operation first passes the records that are already written, so that they are counted. */
  #isCancelled(): boolean {
    const { attempt, writer } = this.#parts
    return attempt.record.status === 'CANCELLING' && this.progress.number >= writer.reach
  }

  async #write({ records, inputBytes, end }: Batch): Promise<void> {
    const { clock } = this.#deps
    const { attempt, writer, count } = this.#parts
    const { progress } = this
    const began = clock.monotonic()
    checkDuration(attempt, clock)
    const arn = this.#input.arnOf(progress.object)
    const puts: BulkPut[] = []
    let [failed, tableBytes] = [0, 0]
    for (const [i, record] of records.entries()) {
      if (record.command) {
        puts.push({ number: progress.number + i, command: record.command })
        tableBytes += billedBytes(record.command.size)
        continue
      }
      failed += 1
      await this.#output.report('ERROR', {
        arn,
        index: progress.index + i,
        message: record.error,
        newImage: record.item,
      })
    }
    const units = await writer.write(puts, async ({ number, code, message, item: oldImage }) => {
      const i = number - progress.number
      const { item: newImage, size } = records[i]!.command!
      const type = code === 'ConditionalCheckFailed' ? 'CONDITION_CHECK_FAILURE' : 'ERROR'
      if (type === 'ERROR') [failed, tableBytes] = [failed + 1, tableBytes - billedBytes(size)]
      await this.#output.report(type, { arn, index: progress.index + i, message, newImage, oldImage })
    })
    this.#pacer.charge(units, clock.monotonic() - began)
    progress.number += records.length
    progress.index += records.length
    progress.processed += records.length
    progress.failed += failed
    progress.tableBytes += tableBytes
    progress.inputBytes = Math.max(progress.inputBytes, inputBytes)
    count(records.length)
    if (end) await this.#endObject(arn, end.problem)
    const isFar = progress.number - attempt.record.checkpoint.number >= CHECKPOINT_RECORDS
    if (isFar || clock.monotonic() - this.#savedAt >= CHECKPOINT_MS) await this.#save()
  }

  async #endObject(arn: string, problem: string | undefined): Promise<void> {
    const { progress } = this
    this.#parts.attempt.objects.push([progress.index, problem === undefined])
    progress.object += 1
    progress.index = 0
    if (problem === undefined) return
    progress.processed += 1
    progress.failed += 1
    progress.isIncomplete = true
    // A damaged archive does not yield the same number of records every time. The next object therefore starts beyond all
    // numbers that an earlier attempt can have used, and this gap causes a checkpoint before any of it is written.
    progress.number += CHECKPOINT_RECORDS + MAX_BATCH
    await this.#output.report('ERROR', { arn, message: `${problem.replace(/\.?$/, '.')} ${REMAINDER}` })
  }

  async #awaitCapacity(): Promise<void> {
    const { clock } = this.#deps
    // Timers cannot wait for the tiny remainders that rounding leaves.
    while (this.#pacer.waitMs > LEAST_PAUSE_MS) {
      await sleep(clock, Math.min(PAUSE_MS, this.#pacer.waitMs))
      this.#parts.signal.throwIfAborted()
    }
  }

  /** Saving also reads the record, which is how a cancellation arrives. */
  async #save(): Promise<void> {
    this.#parts.signal.throwIfAborted()
    await this.#output.flush()
    await this.#parts.attempt.save(this.progress)
    this.#savedAt = this.#deps.clock.monotonic()
  }
}

/** Receipts expire, so an operation that has been interrupted for too long must not continue. */
function checkDuration({ record }: Attempt, clock: Clock): void {
  if (clock.now() - record.startedAt < MAX_DURATION_MS) return
  throw new BulkFailure({
    code: 'Timeout',
    message: 'The bulk operation exceeded the maximum allowed processing time.',
  })
}
