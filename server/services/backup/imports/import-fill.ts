/** Fills the table of an import, and counts its records. */

import type { Signal } from '../../../base/async/signal.ts'
import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import { accountOf } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { type LoadDeps, loadTable } from '../loading/load-table.ts'
import { NO_FILES, sumOf } from '../planned-files.ts'
import { ImportPlan } from './import-plan.ts'
import { type ImportState, importSource } from './import-source.ts'
import { countsOf, failureOf, newTally, Tallier } from './import-tally.ts'
import type { ImportCounts, ImportRecord } from './imports.ts'

export type FillingDeps = LoadDeps & DepsWith<'bytesLeft' | 'encryption' | 'logger'>

/** `key` is that of the record. `counts` is kept up to date. */
type Filling = {
  key: string
  record: ImportRecord
  table: TableRecord
  bucket: ObjectStore
  counts: ImportCounts
  signal: Signal
}

/** `table` has the partitions that were filled. There is a failure if any item or file was refused. */
type Filled = { table: TableRecord; failure: JobFailure | undefined }

/** The storage nodes lack the space for the table. */
export class NoSpace extends Error {}

/** Errors: InputChanged; NoSpace; WorkLost; Aborted; those of the bucket and the leaders. */
export async function fillTable(filling: Filling, deps: FillingDeps): Promise<Filled> {
  const { key: id, record, table, bucket, counts, signal } = filling
  const { parallelism, encryption, bytesLeft } = deps
  const plan = new ImportPlan(filling, deps.metadata)
  const copies = 1 + table.localIndexes.length + table.globalIndexes.length
  const allowedBytes = ((await bytesLeft?.(accountOf(table))) ?? Number.POSITIVE_INFINITY) / copies
  const reading = { request: record.request, table, bucket, encryption, run: parallelism.onThread, signal }
  const loaded = await loadTable(
    {
      ...{ id, kind: 'import', table, signal },
      isLocal: parallelism.hasOwnStore || parallelism.hasOwnBuckets,
      source: async () => importSource(record, await plan.files(), reading, deps),
      onProgress: tallies => Object.assign(counts, countsOf(tallies)),
      exceedsQuota: tallies => tallies.reduce((sum, tally) => sum + (tally?.itemBytes ?? 0), 0) > allowedBytes,
      async outcomeOf(states: ImportState[]) {
        await plan.checkConsumed(states.reduce((sum, { read }) => sumOf(sum, read), NO_FILES))
        const refused = new Tallier(newTally(), record, deps)
        await plan.countRefused(refused)
        const tallies = [...states, refused.tally]
        return { counts: countsOf(tallies), failure: failureOf(tallies) }
      },
      onLackOfSpace(what) {
        throw new NoSpace(`The table does not fit: ${what}. Enlarge the disks or add nodes, and start a new import.`)
      },
    },
    deps,
  )
  Object.assign(counts, loaded.outcome.counts)
  return { table: loaded.table, failure: loaded.outcome.failure }
}
