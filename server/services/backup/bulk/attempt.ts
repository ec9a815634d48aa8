/** Gives one run of a bulk job the sole right to change the operation's records in the metadata. */

import { Aborted } from '../../../base/async/signal.ts'
import { changeRecord } from '../../../cluster/jobs/job-record.ts'
import type { Commit, Metadata } from '../../../ports/metadata/metadata.ts'
import { type BulkRecord, isRunning } from './records.ts'

export class Attempt<R extends BulkRecord = BulkRecord> {
  /** The record as this attempt last read or wrote it. */
  record: R
  readonly #metadata: Metadata
  readonly #key: string

  /** Takes over from earlier attempts. Returns undefined if the operation has ended. */
  static async begin(metadata: Metadata, key: string): Promise<Attempt | undefined> {
    const record = await changeRecord<BulkRecord>(metadata, key, record =>
      isRunning(record) ? { ...record, attempt: record.attempt + 1 } : undefined,
    )
    return record && new Attempt(metadata, key, record)
  }

  private constructor(metadata: Metadata, key: string, record: R) {
    this.#metadata = metadata
    this.#key = key
    this.record = record
  }

  /** This and the following methods throw Aborted if a later attempt has begun. */
  update(changes: Partial<R>, more?: Partial<Commit>): Promise<void> {
    return this.#commit(() => changes, more)
  }

  /** Sets the final status. An accepted cancellation counts, even if it came after the last write. */
  end(endedAt: number, deletes: string[]): Promise<void> {
    return this.#commit(record => ({ status: finalStatus(record), endedAt }), { deletes })
  }

  async #commit(change: (record: R) => Partial<R> | Partial<BulkRecord>, more: Partial<Commit> = {}): Promise<void> {
    const key = this.#key
    while (true) {
      const entry = await this.#metadata.get(key)
      const current = entry && (JSON.parse(entry.value) as R)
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
