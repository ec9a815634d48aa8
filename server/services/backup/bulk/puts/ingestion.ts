/** Takes a bulk put from its last checkpoint to the end of its input, one batch after the other. */

import type { Clock } from '../../../../base/clock.ts'
import { unlockedSchemaOf } from '../../../../cluster/state/tables/table-encryption.ts'
import { type BulkPut, billedBytes } from '../../../../engine/partition/bulk-put.ts'
import type { TableKeys } from '../../../../ports/encryption/table-keys.ts'
import { BATCHES_PER_SECOND, CHECKPOINT_NUMBERS, Pace } from '../pace.ts'
import type { JobParts } from '../work.ts'
import type { Batch, BulkInput } from './input.ts'
import { type ObjectResult, unsavedPages } from './object-results.ts'
import { BulkOutput, type BulkOutputDeps } from './output.ts'
import { type CheckJson, recordParser } from './record-parser.ts'
import type { PutCheckpoint, PutRecord } from './records.ts'

export type IngestionDeps = BulkOutputDeps & { clock: Clock; encryption?: TableKeys; checkJson: CheckJson }

/** Larger batches are hardly faster, and make requests wait longer. */
const MAX_BATCH = 512

const REMAINDER = 'Remainder of the file will not be processed.'

export class Ingestion {
  /** The state after the last finished batch. */
  readonly progress: PutCheckpoint
  readonly #deps: IngestionDeps
  readonly #parts: JobParts<PutRecord>
  readonly #input: BulkInput
  readonly #output: BulkOutput
  /** The results of the finished input objects, in order. */
  readonly #results: ObjectResult[]
  readonly #pace: Pace

  constructor(deps: IngestionDeps, parts: JobParts<PutRecord>, input: BulkInput, results: ObjectResult[]) {
    this.#deps = deps
    this.#parts = parts
    this.#input = input
    this.progress = structuredClone(parts.attempt.record.checkpoint)
    this.#output = new BulkOutput(deps, parts.attempt.record, this.progress, parts.signal)
    this.#results = results
    this.#pace = new Pace(deps.clock, parts, {
      progress: this.progress,
      unitsPerSecond: () => parts.attempt.record.parameters.maxUnits ?? Number.POSITIVE_INFINITY,
      save: () => this.#save(),
    })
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
        if (!(await this.#pace.beginBatch())) return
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
    await this.#pace.save()
    await this.#output.writeManifest(this.#input, [...this.#results, [this.progress.index, false]])
  }

  async #write({ records, inputBytes, end }: Batch): Promise<void> {
    const { writer, count } = this.#parts
    const { progress } = this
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
    progress.number += records.length
    progress.index += records.length
    progress.processed += records.length
    progress.failed += failed
    progress.tableBytes += tableBytes
    progress.inputBytes = Math.max(progress.inputBytes, inputBytes)
    count(records.length)
    if (end) await this.#endObject(arn, end.problem)
    await this.#pace.endBatch(units)
  }

  async #endObject(arn: string, problem: string | undefined): Promise<void> {
    const { progress } = this
    this.#results.push([progress.index, problem === undefined])
    progress.object += 1
    progress.index = 0
    if (problem === undefined) return
    progress.processed += 1
    progress.failed += 1
    progress.isIncomplete = true
    // A damaged archive does not yield the same number of records every time. The next object therefore starts beyond all
    // numbers that an earlier attempt can have used, and this gap causes a checkpoint before any of it is written.
    progress.number += CHECKPOINT_NUMBERS + MAX_BATCH
    await this.#output.report('ERROR', { arn, message: `${problem.replace(/\.?$/, '.')} ${REMAINDER}` })
  }

  async #save(): Promise<void> {
    const { attempt } = this.#parts
    await this.#output.flush()
    const puts = unsavedPages(attempt.record, this.#results)
    await attempt.update({ checkpoint: structuredClone(this.progress) }, { puts })
  }
}
