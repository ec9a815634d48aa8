/**
 * Advances the latest restorable time of all archives whose tables take no writes, with one commit. Their records name
 * a shared time (`idleIn`), and get no rounds until a partition has a new entry.
 *
 * INV-B4  A shared time advances only when every archive that may name it is known to have all entries up to that time.
 */

import pLimit from 'p-limit'
import type { Checkpoints } from '../../../cluster/consumers/checkpoints.ts'
import { PartitionEnds } from '../../../cluster/consumers/partition-ends.ts'
import type { TimeFloor } from '../../../cluster/state/time/time-floor.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { isFarAhead } from '../../../engine/partition/entry-time.ts'
import { ARCHIVE_TIMES } from '../../../ports/metadata/keys.ts'
import type { DepsWith } from '../deps.ts'
import { type ArchiveRecord, archiveKey } from '../records.ts'
import { readArchive } from './latest-time.ts'

type IdleArchivesDeps = DepsWith<'leaders' | 'random'>

/** An archive as its last round has saved it. From `dueAt` on, it needs a round even without writes. */
export type Finished = { table: TableRecord; record: ArchiveRecord; dueAt: number }

const CONCURRENT_SAVES = 32

export class IdleArchives {
  readonly #deps: IdleArchivesDeps
  readonly #checkpoints: Checkpoints
  readonly #floor: TimeFloor
  readonly #ends: PartitionEnds
  /** These archives had nothing to copy in their last round. Both maps are keyed by table ID. */
  readonly #candidates = new Map<string, Finished>()
  /** The records of these archives name the shared time, or might after a commit without an answer. */
  readonly #members = new Map<string, Finished & { isSaved: boolean }>()
  /** Only this object writes the shared time with this name. */
  #name: string | undefined
  #time: number | undefined

  constructor(deps: IdleArchivesDeps, checkpoints: Checkpoints, floor: TimeFloor) {
    this.#floor = floor
    this.#deps = deps
    this.#checkpoints = checkpoints
    this.#ends = new PartitionEnds(deps)
  }

  get isEmpty(): boolean {
    return this.#members.size + this.#candidates.size === 0
  }

  has(tableId: string): boolean {
    return this.#members.has(tableId)
  }

  offer(finished: Finished): void {
    this.#candidates.set(finished.table.id, finished)
  }

  /** Lets a table have rounds again. Errors: MetadataUnavailable. */
  async wake(tableId: string): Promise<void> {
    this.#candidates.delete(tableId)
    const member = this.#members.get(tableId)
    if (!member) return
    member.isSaved = false
    while (!(await this.#rewrite(member.record, record => record)));
    this.#members.delete(tableId)
  }

  /**
   * Wakes the archives that have work, admits the candidates that have none, and advances the shared time. `current`
   * returns a table's record. Calls must not overlap with each other, or with `wake`. Errors: MetadataUnavailable.
   */
  async advance(current: (tableId: string) => TableRecord | undefined): Promise<void> {
    const { metadata } = this.#deps
    const all = [...this.#members.values(), ...this.#candidates.values()]
    this.#candidates.clear()
    if (all.length === 0) return
    let time = this.#floor.now()
    await this.#floor.raise(time)
    // The rounds find out whether an archive can go on after the clocks were set back.
    const isSetBack = isFarAhead(this.#time ?? 0, time)
    const endOf = await this.#ends.read(all.flatMap(({ table }) => table.partitions.map(({ id }) => id)))
    const idle = new Set<Finished>()
    for (const finished of all) {
      const { table, record, dueAt } = finished
      if (isSetBack || isFarAhead(record.latest, time)) continue
      if (current(table.id) !== table || time >= dueAt || this.#members.get(table.id)?.isSaved === false) continue
      if (!table.partitions.every(({ id }) => endOf(id)?.position === record.archived[id])) continue
      for (const { id } of table.partitions) time = Math.min(time, endOf(id)!.time - 1)
      idle.add(finished)
    }
    await this.#checkSharedTime(time)
    const limit = pLimit(CONCURRENT_SAVES)
    const saves = all.map(each => limit(() => (idle.has(each) ? this.#admit(each, time) : this.wake(each.table.id))))
    for (const save of await Promise.allSettled(saves)) if (save.status === 'rejected') throw save.reason
    if (this.#members.size === 0) return
    await metadata.commit({ guards: [], puts: [{ key: ARCHIVE_TIMES + this.#name, value: String(time) }] })
    this.#time = time
  }

  /** Wakes the members whose records another controller has changed, and deletes the times that no record names. */
  async tidy(records: ArchiveRecord[]): Promise<void> {
    const { metadata } = this.#deps
    const own = new Set(records.filter(({ idleIn }) => idleIn === this.#name).map(({ tableId }) => tableId))
    for (const tableId of this.#members.keys()) if (!own.has(tableId)) await this.wake(tableId)
    const used = new Set([this.#name, ...records.map(({ idleIn }) => idleIn)])
    for (const { key } of await metadata.list(ARCHIVE_TIMES))
      if (!used.has(key.slice(ARCHIVE_TIMES.length))) await metadata.commit({ guards: [], deletes: [key] })
  }

  /** Begins a new shared time if the stored one is not the one that was last written, or a clock has gone back. */
  async #checkSharedTime(time: number): Promise<void> {
    const { metadata, random } = this.#deps
    const stored = this.#name && (await metadata.get(ARCHIVE_TIMES + this.#name))
    if (stored && Number(stored.value) === this.#time && time >= this.#time) return
    this.#name = random.uuid()
    this.#time = undefined
    this.#members.clear()
  }

  async #admit(finished: Finished, time: number): Promise<void> {
    const { table, record } = finished
    if (this.#members.has(table.id)) return
    const member = { ...finished, isSaved: false }
    this.#members.set(table.id, member)
    const idleIn = this.#name
    const hasEntries = ({ archived }: ArchiveRecord) =>
      table.partitions.every(({ id }) => archived[id] === record.archived[id])
    member.isSaved = await this.#rewrite(record, stored =>
      hasEntries(stored) ? { ...stored, latest: Math.max(stored.latest, time), idleIn } : stored,
    )
  }

  /** The commit also defeats any earlier one that is still on its way. Returns false if the record has just changed. */
  async #rewrite({ tableId, id }: ArchiveRecord, change: (record: ArchiveRecord) => ArchiveRecord): Promise<boolean> {
    const key = archiveKey(tableId, id)
    const stored = await readArchive(this.#deps.metadata, key)
    if (!stored) return true
    const value = JSON.stringify(change(stored.record))
    return this.#checkpoints.save({ key, version: stored.version }, { key, value })
  }
}
