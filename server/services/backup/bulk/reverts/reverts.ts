/** Starts the reverts of one account, and reads their reports, on behalf of requests. */

import type { AccountJobDeps } from '../../../../cluster/jobs/account-jobs.ts'
import { isInForce } from '../../../../cluster/state/protocol.ts'
import { validation } from '../../../../data/model/errors.ts'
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
  namedIn,
  type Page,
  type RevertParameters,
  type RevertRecord,
  revertFolder,
  type Sample,
  type SkippedItem,
} from './records.ts'

type RevertsDeps = AccountJobDeps & DepsWith<'objects'>

export class Reverts {
  readonly #deps: RevertsDeps

  constructor(deps: RevertsDeps) {
    this.#deps = deps
  }

  /** The table's archive must cover the period until `to`. Errors: ValidationException; those of `BulkOperations`. */
  async start(
    table: TableRecord,
    parameters: RevertParameters,
    to: number,
    filter?: FilterSpecification,
  ): Promise<BulkRecord> {
    const { metadata, objects } = this.#deps
    if (!(await isInForce(metadata, 'reverts')))
      throw validation('Items cannot be reverted until all API servers and storage nodes are upgraded and running')
    const { from } = parameters
    const archive = { tableId: table.id, archive: table.pointInTimeRecovery!.id }
    const { manifest, folder } = await momentOfArchive(this.#deps, archive, to, from)
    const beginning: Partial<RevertRecord> & Pick<RevertRecord, 'parameters' | 'checkpoint'> = {
      parameters,
      checkpoint: FIRST_CHECKPOINT,
      period: { ...archive, base: manifest.time, folder: folder!, from, to },
      filter: filter && (await putJson(objects, namedIn(`${folder}reverts/filters/`), filter)),
      expiryAttribute: schemaOf(table).timeToLive,
    }
    return new BulkOperations(this.#deps).start(table, beginning)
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
