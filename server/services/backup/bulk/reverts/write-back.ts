/**
 * Writes the collected changes of a revert back to its table, from the last checkpoint on.
 *
 * INV-B9  Unless the user has chosen to overwrite, every write names the digest of the item from which it was derived.
 */

import { unlockedSchemaOf } from '../../../../cluster/state/tables/table-encryption.ts'
import { rowKey } from '../../../../data/codec/key.ts'
import { qualifiedName } from '../../../../data/model/account.ts'
import type { KeySchema } from '../../../../data/model/schema.ts'
import { itemSize } from '../../../../data/model/size.ts'
import type { TableRecord } from '../../../../data/model/table.ts'
import type { BulkPut } from '../../../../engine/partition/bulk-put.ts'
import type { DepsWith } from '../../deps.ts'
import { getJson, putJson } from '../../snapshots/verified-objects.ts'
import { BATCHES_PER_SECOND, Pace } from '../pace.ts'
import type { JobParts } from '../work.ts'
import { conflict, type Decision, type NextWrite, resolveConflict } from './conflict.ts'
import {
  type Collection,
  namedIn,
  type Page,
  type RevertCheckpoint,
  type RevertRecord,
  revertFolder,
  type SkippedItem,
  type StoredChange,
  WRITES,
} from './records.ts'

export type WriteBackDeps = DepsWith<'objects' | 'encryption' | 'tables' | 'writeCapacity'>

/** A change within its batch. It is finished when the decision is no write, or when that write has been made. */
type Progressing = { change: StoredChange; number: number; decision: Decision; merges: number }

/** A batch is one log entry, behind which requests wait. It has at most about this many items, and this many KiB. */
const MAX_BATCH = 32
/** An item that changes again before each of this many merges is skipped. */
const MAX_MERGES = 10
/** The stored items from which one round derives its merges have at most about this much text. */
const MERGED_LENGTH = 8 * 1024 * 1024
const SKIPPED_PER_PAGE = 500

const EXPIRED: Decision = { outcome: 'skipped', reason: 'EXPIRED', message: 'The TTL of the old item has passed.' }
const PARTLY_MERGED = {
  reason: 'PARTLY_MERGED',
  message: 'Some attributes were put back, but others were written after the period.',
} as const

export class WriteBack {
  /** The state after the last finished batch. */
  readonly progress: RevertCheckpoint
  readonly #deps: WriteBackDeps
  readonly #parts: JobParts<RevertRecord>
  readonly #pace: Pace
  /** The skipped items that are in no page yet. */
  readonly #skipped: SkippedItem[] = []
  #table: TableRecord | undefined

  constructor(deps: WriteBackDeps, parts: JobParts<RevertRecord>) {
    this.#deps = deps
    this.#parts = parts
    this.progress = structuredClone(parts.attempt.record.checkpoint)
    const paced = { progress: this.progress, unitsPerSecond: () => this.#unitsPerSecond(), save: () => this.#save() }
    this.#pace = new Pace(deps.clock, parts, paced)
  }

  /** Returns when all changes are finished, or when the revert is cancelled. Errors: Damaged; those of the writer. */
  async run(): Promise<void> {
    const { attempt, writer } = this.#parts
    const { objects, encryption } = this.#deps
    const { progress } = this
    const { table, times } = await writer.fence()
    this.#table = table
    const { firstTime, period, collected } = attempt.record
    if (firstTime === undefined) await attempt.update({ firstTime: Math.max(times.earliest, period.to) })
    const { key } = await unlockedSchemaOf(table, encryption)
    const { chains } = await getJson<Collection>(objects, collected!.index)
    while (progress.chain < chains.length) {
      const { entries, previous } = await getJson<Page<StoredChange>>(objects, progress.page ?? chains[progress.chain]!)
      while (progress.index < entries.length) {
        if (!(await this.#pace.beginBatch())) return
        await this.#write(this.#nextBatch(entries), key)
      }
      Object.assign(progress, { index: 0, page: previous, chain: progress.chain + (previous ? 0 : 1) })
    }
  }

  /** Saves the last checkpoint. */
  finish(): Promise<void> {
    return this.#pace.save()
  }

  /** The table's capacity is read anew, so that raising it speeds up a running revert. */
  #unitsPerSecond(): number {
    const latest = this.#table && this.#deps.tables.find(qualifiedName(this.#table))
    const table = latest ?? this.#table
    const { maxUnits = Number.POSITIVE_INFINITY } = this.#parts.attempt.record.parameters
    return table ? Math.min(maxUnits, this.#deps.writeCapacity(table)) : maxUnits
  }

  #nextBatch(entries: StoredChange[]): Progressing[] {
    const { index, number } = this.progress
    const batch: Progressing[] = []
    let units = Math.min(MAX_BATCH, this.#unitsPerSecond() / BATCHES_PER_SECOND)
    for (let at = index; at < entries.length && units > 0; at++) {
      const change = entries[at]!
      const first = number + batch.length * WRITES.length
      batch.push({ change, number: first, decision: firstDecision(change), merges: 0 })
      units -= Math.ceil(itemSize(change.before ?? change.key) / 1024)
    }
    return batch
  }

  async #write(batch: Progressing[], schema: KeySchema): Promise<void> {
    const { writer, count } = this.#parts
    let pending = batch.filter(each => {
      const written = WRITES.find((_, offset) => writer.hasWritten(each.number + offset))
      if (written) each.decision = { outcome: written }
      return !written && isWrite(each.decision)
    })
    let units = 0
    while (pending.length > 0) {
      const round = await this.#writeRound(pending, schema)
      pending = round.again
      units += round.units
    }
    for (const each of batch) this.#count(each)
    this.progress.index += batch.length
    this.progress.processed += batch.length
    this.progress.number += batch.length * WRITES.length
    count(batch.length)
    await this.#pace.endBatch(units)
    if (this.#skipped.length >= SKIPPED_PER_PAGE) await this.#pace.save()
  }

  /** Sends the next write of each change, and returns the changes that need another. */
  async #writeRound(pending: Progressing[], schema: KeySchema): Promise<{ again: Progressing[]; units: number }> {
    const { attempt, writer } = this.#parts
    const byNumber = new Map<number, Progressing>()
    const puts = pending.map((each): BulkPut => {
      const { outcome, item, expected } = each.decision as NextWrite
      const number = each.number + WRITES.indexOf(outcome)
      const keyItem = each.change.key
      byNumber.set(number, each)
      return { number, command: { kind: 'replace', key: rowKey(schema, keyItem), keyItem, item, expected } }
    })
    const again: Progressing[] = []
    let length = 0
    const units = await writer.write(puts, async ({ number, code, message, stored }) => {
      const each = byNumber.get(number)!
      if (code !== 'ConditionalCheckFailed') each.decision = { outcome: 'skipped', reason: 'REFUSED', message }
      else if (each.merges >= MAX_MERGES) each.decision = conflict('The item is written too often to be merged.')
      else if (length < MERGED_LENGTH) {
        each.decision = resolveConflict(each.change, stored, attempt.record.parameters.onConflict)
        each.merges += 1
        if (isWrite(each.decision)) length += stored?.length ?? 0
      }
      if (isWrite(each.decision)) again.push(each)
    })
    // A written item is not needed any more, and a merged one can be large.
    for (const each of new Set(pending).difference(new Set(again)))
      if (isWrite(each.decision)) each.decision = { outcome: each.decision.outcome }
    return { again, units }
  }

  #count({ change, decision }: Progressing): void {
    if (decision.outcome !== 'skipped') this.progress[decision.outcome] += 1
    const why = decision.outcome === 'skipped' ? decision : decision.outcome === 'partlyMerged' && PARTLY_MERGED
    if (!why) return
    this.progress.failed += 1
    this.#skipped.push({ EventName: change.event, Key: change.key, Reason: why.reason, Message: why.message })
  }

  async #save(): Promise<void> {
    const { attempt } = this.#parts
    if (this.#skipped.length > 0) {
      const page: Page<SkippedItem> = { entries: this.#skipped, previous: this.progress.skipped }
      this.progress.skipped = await putJson(this.#deps.objects, namedIn(revertFolder(attempt.record, 'report')), page)
      this.#skipped.length = 0
    }
    await attempt.update({ checkpoint: structuredClone(this.progress) })
  }
}

function firstDecision({ before, expected, hasExpired }: StoredChange): Decision {
  return hasExpired ? EXPIRED : { outcome: 'reverted', item: before, expected }
}

function isWrite(decision: Decision): decision is NextWrite {
  return decision.outcome !== 'skipped' && decision.outcome !== 'unchanged'
}
