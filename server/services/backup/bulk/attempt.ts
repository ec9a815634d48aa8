/** Gives one run of a bulk job the sole right to change the operation's records in the metadata. */

import { Aborted } from '../../../base/async/signal.ts'
import { changeRecord } from '../../../cluster/jobs/job-record.ts'
import { BULK_OBJECTS } from '../../../ports/metadata/keys.ts'
import type { Commit, Metadata } from '../../../ports/metadata/metadata.ts'
import { type BulkRecord, type Checkpoint, isRunning } from './records.ts'

/** The number of records that were read from an input object, and whether that was all of them. */
export type ObjectResult = [records: number, isComplete: boolean]

/** The results are stored in pages, so that a checkpoint does not write all of them again. */
const PAGE = 1000

export class Attempt {
  /** The record as this attempt last read or wrote it. */
  record: BulkRecord
  /** The results of the finished input objects, in order. The job appends to this list. */
  readonly objects: ObjectResult[] = []
  readonly #metadata: Metadata
  readonly #key: string

  /** Takes over from earlier attempts. Returns undefined if the operation has ended. */
  static async begin(metadata: Metadata, key: string): Promise<Attempt | undefined> {
    const record = await changeRecord<BulkRecord>(metadata, key, record =>
      isRunning(record) ? { ...record, attempt: record.attempt + 1 } : undefined,
    )
    if (!record) return undefined
    const attempt = new Attempt(metadata, key, record)
    for (const { value } of await metadata.list(attempt.#pages)) attempt.objects.push(...JSON.parse(value))
    return attempt
  }

  private constructor(metadata: Metadata, key: string, record: BulkRecord) {
    this.#metadata = metadata
    this.#key = key
    this.record = record
  }

  /** This and the following methods throw Aborted if a later attempt has begun. */
  update(changes: Partial<BulkRecord>): Promise<void> {
    return this.#commit(() => changes)
  }

  /** Saves a checkpoint together with the results of the objects before it. */
  save(checkpoint: Checkpoint): Promise<void> {
    const saved = this.record.checkpoint.object
    const puts: Commit['puts'] = []
    if (checkpoint.object > saved) {
      for (let first = saved - (saved % PAGE); first < checkpoint.object; first += PAGE)
        puts.push({ key: this.#pageKey(first), value: JSON.stringify(this.objects.slice(first, first + PAGE)) })
    }
    return this.#commit(() => ({ checkpoint: structuredClone(checkpoint) }), { puts })
  }

  /** Sets the final status. An accepted cancellation counts, even if it came after the last write. */
  end(endedAt: number): Promise<void> {
    const deletes: string[] = []
    for (let first = 0; first < this.objects.length; first += PAGE) deletes.push(this.#pageKey(first))
    return this.#commit(record => ({ status: finalStatus(record), endedAt }), { deletes })
  }

  get #pages(): string {
    return `${BULK_OBJECTS}${this.record.id}/`
  }

  #pageKey(first: number): string {
    return this.#pages + String(first).padStart(5, '0')
  }

  async #commit(change: (record: BulkRecord) => Partial<BulkRecord>, more: Partial<Commit> = {}): Promise<void> {
    const key = this.#key
    while (true) {
      const entry = await this.#metadata.get(key)
      const current = entry && (JSON.parse(entry.value) as BulkRecord)
      if (current?.attempt !== this.record.attempt) throw new Aborted('another controller runs the bulk operation')
      const record = { ...current, ...change(current) }
      const puts = [{ key, value: JSON.stringify(record) }, ...(more.puts ?? [])]
      if (!(await this.#metadata.commit({ ...more, guards: [{ key, version: entry!.version }], puts }))) continue
      this.record = record
      return
    }
  }
}

function finalStatus({ status, outcome, checkpoint }: BulkRecord): BulkRecord['status'] {
  if (outcome!.failure) return 'FAILED'
  if (status === 'CANCELLING') return 'CANCELLED'
  return checkpoint.failed > 0 ? 'COMPLETED_WITH_ERRORS' : 'COMPLETED'
}
