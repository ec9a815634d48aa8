/** Writes the progress and the outcome of a job to its record. */

import { Periodic } from '../../base/async/periodic.ts'
import type { Clock } from '../../base/clock.ts'
import { parseJson } from '../../data/model/json.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

const PROGRESS_INTERVAL_MS = 1000

type JobRecordDeps = { metadata: Metadata; clock: Clock }

export class JobRecord<R extends { status: string }> {
  readonly #deps: JobRecordDeps
  readonly #key: string

  constructor(deps: JobRecordDeps, key: string) {
    this.#deps = deps
    this.#key = key
  }

  /** Changes the record unless the job has ended, so that a late write of a former controller cannot restart it. */
  async update(changes: Partial<R>): Promise<void> {
    await changeRecord<R>(this.#deps.metadata, this.#key, record =>
      record.status === 'IN_PROGRESS' ? { ...record, ...changes } : undefined,
    )
  }

  /** Saves `progress` periodically until `work` settles. The next update makes up for a failed one. */
  async reportDuring<T>(work: Promise<T>, progress: () => Partial<R>): Promise<T> {
    let saving = Promise.resolve()
    const save = () => (saving = this.update(progress()).catch(() => {}))
    const periodic = new Periodic(this.#deps.clock, PROGRESS_INTERVAL_MS, save)
    periodic.start()
    try {
      return await work
    } finally {
      periodic.stop()
      await saving
    }
  }
}

/** Returns the changed record, or undefined if there is none or `change` declines. `change` runs again after a conflict. */
export async function changeRecord<R>(metadata: Metadata, key: string, change: (record: R) => R | undefined) {
  for (let entry = await metadata.get(key); entry; entry = await metadata.get(key)) {
    const record = change(parseJson<R>(entry.value))
    const value = JSON.stringify(record)
    if (!record || value === entry.value) return record
    if (await metadata.commit({ guards: [{ key, version: entry.version }], puts: [{ key, value }] })) return record
  }
  return undefined
}
