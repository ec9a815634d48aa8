/** Starts the reverts of one account, and reads their reports, on behalf of requests. */

import { isDeepStrictEqual } from 'node:util'
import type { AccountJobDeps } from '../../../../cluster/jobs/account-jobs.ts'
import { schemaOf, type TableRecord } from '../../../../data/model/table.ts'
import { momentOfArchive } from '../../archives/archives.ts'
import type { DepsWith } from '../../deps.ts'
import type { FilterSpecification } from '../../exports/export-filter.ts'
import { getJson, putJson } from '../../snapshots/verified-objects.ts'
import { BulkOperations } from '../operations.ts'
import type { BulkRecord } from '../records.ts'
import {
  type Collection,
  FIRST_CHECKPOINT,
  isRevert,
  namedIn,
  type Page,
  type RevertParameters,
  type RevertRecord,
  revertFolder,
  type Sample,
  type SkippedItem,
  whenCollected,
} from './records.ts'

type RevertsDeps = AccountJobDeps & DepsWith<'objects'>

type Beginning = Pick<RevertRecord, 'parameters' | 'checkpoint' | 'period' | 'filter' | 'expiryAttribute' | 'preview'>

/** A dry run has decided at its start which items have expired, so its changes are used only for this long. */
const PREVIEW_MS = 3600_000

export class Reverts {
  readonly #deps: RevertsDeps

  constructor(deps: RevertsDeps) {
    this.#deps = deps
  }

  /**
   * The table's archive must cover the period until `to`. A revert that follows its dry run takes over the collected
   * changes, because the history does not change. Errors: ValidationException; those of `BulkOperations`.
   */
  async start(
    table: TableRecord,
    parameters: RevertParameters,
    to: number,
    filter?: FilterSpecification,
  ): Promise<BulkRecord> {
    const { objects, clock } = this.#deps
    const { from } = parameters
    const archive = { tableId: table.id, archive: table.pointInTimeRecovery!.id }
    const { manifest, folder } = await momentOfArchive(this.#deps, archive, to, from)
    const operations = new BulkOperations(this.#deps)
    const previous = (await operations.list()).filter(isRevert).find(({ tableId }) => tableId === table.id)
    const preview = previous?.parameters.isDryRun ? previous : undefined
    const beginning: Beginning = {
      preview: preview && { id: preview.id, period: preview.period },
      parameters,
      checkpoint: FIRST_CHECKPOINT,
      period: { ...archive, base: manifest.time, folder: folder!, from, to },
      filter: filter && (await putJson(objects, namedIn(`${folder}reverts/filters/`), filter)),
      expiryAttribute: schemaOf(table).timeToLive,
    }
    const isRecent = preview && clock.now() - preview.startedAt < PREVIEW_MS
    const collected = isRecent && !parameters.isDryRun && selectsTheSame(preview, beginning) && preview.collected
    return operations.start(table, { ...beginning, ...(collected && whenCollected(collected)) })
  }

  /** There are none until the changes are collected. Errors: Damaged. */
  async samples({ collected }: RevertRecord): Promise<Sample[]> {
    return collected ? (await getJson<Collection>(this.#deps.objects, collected.index)).samples : []
  }

  /** Returns the page with this hash, or else the newest one. Errors: Damaged. */
  async skipped(record: RevertRecord, sha256 = record.checkpoint.skipped?.sha256): Promise<Page<SkippedItem>> {
    if (sha256 === undefined) return { entries: [] }
    return getJson(this.#deps.objects, { name: namedIn(revertFolder(record, 'report'))(sha256), sha256 })
  }
}

function selectsTheSame(one: Beginning, other: Beginning): boolean {
  const selectionOf = ({ period, expiryAttribute, parameters: { events, filterDigest, onConflict } }: Beginning) => [
    period,
    expiryAttribute,
    events,
    filterDigest,
    onConflict,
  ]
  return isDeepStrictEqual(selectionOf(one), selectionOf(other))
}
