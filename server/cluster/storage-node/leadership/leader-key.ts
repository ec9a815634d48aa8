/**
 * Takes, updates and releases a partition's leader key. Its holder may lead while the key's lease is valid. Every
 * method may throw MetadataUnavailable.
 */

import type { Commit, Lease, Metadata, MetadataEntry } from '../../../ports/metadata/metadata.ts'
import { type LeaderRecord, leaderKey, nextKey } from '../../state/records.ts'

/** The owner of the key. `next` is the node that should take a free key first. */
export type Holder =
  | { kind: 'free'; next: string | undefined }
  | { kind: 'own'; isClosed?: true }
  | { kind: 'other'; node: string; isServing: boolean }

export type Report = Pick<LeaderRecord, 'epoch' | 'schemaVersion' | 'built' | 'closed' | 'isReady'>

const NOT_READY: Report = { epoch: 0, schemaVersion: 0, built: [], closed: false }

export class LeaderKey {
  readonly #metadata: Metadata
  readonly #node: string
  readonly #partition: string
  readonly #process: number | undefined
  readonly #key: string

  constructor(metadata: Metadata, node: string, partition: string, process?: number) {
    this.#process = process
    this.#metadata = metadata
    this.#node = node
    this.#partition = partition
    this.#key = leaderKey(partition)
  }

  async holder(lease: Lease): Promise<Holder> {
    const entry = await this.#metadata.get(this.#key)
    if (!entry) return { kind: 'free', next: (await this.#metadata.get(nextKey(this.#partition)))?.value }
    const record = recordOf(entry)
    return record.lease === lease.id
      ? { kind: 'own', ...(record.closed && { isClosed: true }) }
      : { kind: 'other', node: record.node, isServing: record.epoch > 0 }
  }

  /** Takes the key if it is free, and returns whether it did. Errors: LeaseLost. */
  async take(lease: Lease, next: string | undefined, report = NOT_READY): Promise<boolean> {
    return this.#metadata.commit({
      guards: [{ key: this.#key, version: 0 }],
      puts: [this.#put(lease, report)],
      deletes: next === undefined ? [] : [nextKey(this.#partition)],
    })
  }

  /** Returns the key's version if `lease` holds it. */
  async version(lease: Lease): Promise<number | undefined> {
    const entry = await this.#metadata.get(this.#key)
    return entry && recordOf(entry).lease === lease.id ? entry.version : undefined
  }

  /**
   * Takes the key from the leader of `epoch` in a transfer, and returns whether it did. A current `version` saves a
   * read. Errors: LeaseLost.
   */
  async takeOver(lease: Lease, epoch: number, version?: number): Promise<boolean> {
    const puts = [this.#put(lease, NOT_READY)]
    if (version !== undefined && (await this.#metadata.commit({ guards: [{ key: this.#key, version }], puts })))
      return true
    return this.#change(record => record.epoch === epoch && { puts })
  }

  /** Stores the leader's progress. Returns false if `lease` does not hold the key. Errors: LeaseLost. */
  report(lease: Lease, report: Report): Promise<boolean> {
    const puts = [this.#put(lease, report)]
    // With a higher epoch, this node has stepped down and become leader again since the report was made.
    return this.#change(record => record.lease === lease.id && (record.epoch > report.epoch || { puts }))
  }

  /** Deletes the key if `lease` holds it. `next` is the node that should take it first. */
  async release(lease: Lease, next?: string): Promise<void> {
    const puts = next === undefined ? [] : [{ key: nextKey(this.#partition), value: next }]
    await this.#change(record => record.lease === lease.id && { puts, deletes: [this.#key] })
  }

  /** Commits what `decide` returns for the current record, or returns its boolean. Returns false without a record. */
  async #change(decide: (record: LeaderRecord) => Omit<Commit, 'guards'> | boolean): Promise<boolean> {
    while (true) {
      const entry = await this.#metadata.get(this.#key)
      if (!entry) return false
      const change = decide(recordOf(entry))
      if (typeof change === 'boolean') return change
      if (await this.#metadata.commit({ guards: [{ key: this.#key, version: entry.version }], ...change })) return true
    }
  }

  #put(lease: Lease, report: Report) {
    const record: LeaderRecord = { node: this.#node, process: this.#process, lease: lease.id, ...report }
    return { key: this.#key, value: JSON.stringify(record), lease }
  }
}

function recordOf(entry: MetadataEntry): LeaderRecord {
  return JSON.parse(entry.value) as LeaderRecord
}
