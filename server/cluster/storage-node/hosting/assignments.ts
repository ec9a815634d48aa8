/** Opens and removes a node's partitions as their records in the metadata change. */

import { retryUntilAborted } from '../../../base/async/retry.ts'
import { abortedWhen } from '../../../base/async/signal.ts'
import { PARTITIONS } from '../../../ports/metadata/keys.ts'
import type { Metadata, MetadataChange } from '../../../ports/metadata/metadata.ts'
import { holdersOf, type PartitionRecord, parsePartition, partitionKey } from '../../state/records.ts'
import { DerivedSchemas, isSchemaSource, SCHEMA_SOURCES } from '../../state/tables/derived-schemas.ts'
import { RETRY_MS } from '../leadership/election.ts'
import type { HostedDeps } from '../opening/deps.ts'
import { releaseLogs, removePartition } from '../stores/orphan-cleanup.ts'
import { HostedPartition } from './hosted-partition.ts'

/** The number of record changes that are handled in one turn of the event loop. */
const PER_TURN = 8

/** Watches what `Assignments.changed` needs. The tables come first, so that a partition begins with its schema. */
export async function watchAssignments(
  metadata: Pick<Metadata, 'watch'>,
  listener: (changes: MetadataChange[]) => void,
): Promise<() => void> {
  const ends: (() => void)[] = []
  const unwatch = () => {
    for (const end of ends) end()
  }
  try {
    for (const prefix of [...SCHEMA_SOURCES, PARTITIONS]) ends.push(await metadata.watch(prefix, listener))
  } catch (error) {
    unwatch()
    throw error
  }
  return unwatch
}

export class Assignments implements Iterable<HostedPartition> {
  readonly #deps: HostedDeps
  readonly #hosted = new Map<string, HostedPartition>()
  readonly #schemas = new DerivedSchemas()
  readonly #isChild: boolean
  /** The partitions that a child has adopted, or that the main process has released. */
  readonly #moved = new Set<string>()
  /** The record versions that were read for adoptions. The watch may still deliver older ones. */
  readonly #adoptedAt = new Map<string, number>()
  /** The partitions that are being removed or adopted. */
  readonly #busy = new Set<string>()
  /** The busy partitions whose record has changed meanwhile. */
  readonly #missed = new Set<string>()
  #taken: Promise<void> = Promise.resolve()
  #leaving = false
  #closing = false

  constructor(deps: HostedDeps) {
    this.#deps = deps
    this.#isChild = deps.childNumber !== undefined
  }

  [Symbol.iterator](): Iterator<HostedPartition> {
    return this.#hosted.values()
  }

  get size(): number {
    return this.#hosted.size
  }

  get(id: string): HostedPartition | undefined {
    return this.#hosted.get(id)
  }

  /** Queues changes of the records of partitions and tables. They are handled in order. */
  changed(changes: MetadataChange[]): void {
    this.#taken = this.#taken.then(() => this.#take(changes))
  }

  /** Resolves when all queued changes are handled. Partitions may still be opening. */
  taken(): Promise<void> {
    return this.#taken
  }

  /** Removes a partition that left this node between the first listing and the start of the watch. */
  async dropMissed(record: PartitionRecord): Promise<void> {
    if (this.#hosted.has(record.id)) return
    const isGone = (await this.#deps.metadata.get(partitionKey(record.id))) === undefined
    if (this.#hosted.has(record.id)) return
    this.#hosted.set(record.id, new HostedPartition(record, this.#deps))
    void this.#drop(record.id, isGone)
  }

  /** Closes a partition and ignores its record from then on. Returns false if it cannot move now. */
  async release(id: string): Promise<boolean> {
    const hosted = this.#hosted.get(id)
    // The checkpoint shortens the time for which the store is closed.
    // If it fails, the log keeps the entries, and closing the store meets the same error.
    if (hosted?.isMovable) await hosted.replica!.checkpoint().catch(() => {})
    if (this.#busy.has(id) || this.#hosted.get(id) !== hosted || hosted?.isMovable === false) return false
    this.#setOwned(id, false)
    this.#adoptedAt.delete(id)
    await hosted?.release()
    await releaseLogs(this.#deps.logs, id)
    this.#hosted.delete(id)
    return true
  }

  /** Takes over partitions from another process. It retries until their records can be read. */
  async adopt(ids: string[]): Promise<void> {
    for (const id of ids) {
      this.#setOwned(id, true)
      this.#busy.add(id)
    }
    await this.#retry(() => this.#deps.stores.removeCopies(new Set(ids)))
    for (const id of ids) await this.#retry(() => this.#adopt(id))
  }

  /**
   * Keeps all partitions out of elections. That includes partitions that are assigned later, because nothing would
   * transfer their leadership.
   */
  leave(): void {
    this.#leaving = true
    for (const hosted of this) hosted.leave()
  }

  async close(): Promise<void> {
    this.#closing = true
    const closings = [...this.#hosted.values()].map(hosted => hosted.close())
    // The other stores are still closed if one fails.
    await Promise.allSettled(closings)
    await Promise.all(closings)
  }

  /** Yields to requests after each new partition and after every few other changes. */
  async #take(changes: MetadataChange[]): Promise<void> {
    for (const change of changes) if (isSchemaSource(change.key)) this.#deriveSchemas(this.#schemas.take(change))
    for (const [i, { key, entry }] of changes.filter(({ key }) => key.startsWith(PARTITIONS)).entries()) {
      if (this.#closing) return
      const id = key.slice(PARTITIONS.length)
      if (this.#moved.has(id) !== this.#isChild || (entry && entry.version < (this.#adoptedAt.get(id) ?? 0))) continue
      this.#adoptedAt.delete(id)
      const record = entry && parsePartition(entry.value)
      const before = this.#hosted.size
      if (this.#busy.has(id)) this.#missed.add(id)
      else if (record && holdersOf(record).includes(this.#deps.node)) this.#assign(record)
      else if (this.#hosted.has(id)) void this.#drop(id, record === undefined)
      if (this.#hosted.size === before && i % PER_TURN > 0) continue
      await new Promise<void>(resolve => this.#deps.clock.soon(resolve))
    }
  }

  #deriveSchemas(tableId: string | undefined): void {
    if (tableId === undefined || this.#closing) return
    for (const [id, hosted] of this.#hosted) {
      if (hosted.tableId !== tableId || this.#busy.has(id) || this.#moved.has(id) !== this.#isChild) continue
      const record = this.#schemas.complete(hosted.record)
      if (record !== hosted.record) hosted.assign(record)
    }
  }

  #setOwned(id: string, isOwned: boolean): void {
    if (isOwned === this.#isChild) this.#moved.add(id)
    else this.#moved.delete(id)
  }

  /** The partition may have left the node while no process owned it. */
  async #adopt(id: string): Promise<void> {
    const { metadata, stores, node } = this.#deps
    this.#missed.delete(id)
    const entry = await metadata.get(partitionKey(id))
    const record = entry && parsePartition(entry.value)
    const isHeld = record && holdersOf(record).includes(node)
    if (!isHeld && !(await stores.isAbsent(id))) await removePartition(id, undefined, !entry, this.#deps)
    if (this.#missed.has(id)) return this.#adopt(id)
    this.#busy.delete(id)
    if (entry) this.#adoptedAt.set(id, entry.version)
    if (isHeld && !this.#closing) this.#assign(record)
  }

  #retry(work: () => Promise<void>): Promise<void> {
    return retryUntilAborted(this.#deps.clock, { pauseMs: RETRY_MS, signal: abortedWhen(() => this.#closing) }, work)
  }

  #assign(stored: PartitionRecord): void {
    const record = this.#schemas.complete(stored)
    let hosted = this.#hosted.get(record.id)
    if (!hosted) this.#hosted.set(record.id, (hosted = new HostedPartition(record, this.#deps)))
    if (this.#leaving) hosted.leave()
    hosted.assign(record)
  }

  /** Changes during the removal are handled after it, so that a new store never meets the deletion of the old one. */
  async #drop(id: string, isGone: boolean): Promise<void> {
    this.#busy.add(id)
    await this.#hosted.get(id)!.drop(isGone)
    this.#hosted.delete(id)
    await this.#retry(() => this.#recheck(id))
  }

  async #recheck(id: string): Promise<void> {
    this.#missed.delete(id)
    const entry = await this.#deps.metadata.get(partitionKey(id))
    if (this.#missed.has(id)) return this.#recheck(id)
    this.#busy.delete(id)
    if (entry) this.changed([{ key: entry.key, entry }])
  }
}
