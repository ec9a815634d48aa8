/** Fills the table of an import: a small one through its leaders, and a large one by building its stores. */

import type { Signal } from '../../../base/async/signal.ts'
import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import { Fill } from '../../../cluster/jobs/fill.ts'
import { accountOf } from '../../../data/model/account.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import { rowsIn } from '../../../engine/detached/row-batch.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { loadTable, parallelismForLoad } from '../loading/load-table.ts'
import { runHere } from '../parallel/job-threads.ts'
import type { Parallelism } from '../parallel/parallelism.ts'
import { NO_FILES, sumOf, withFile } from '../planned-files.ts'
import { untilIndexed } from '../restores/readiness.ts'
import { ImportPlan } from './import-plan.ts'
import { readFile } from './import-reader.ts'
import { type ImportState, importSource } from './import-source.ts'
import { countsOf, failureOf, newTally, Tallier, type Tally } from './import-tally.ts'
import type { ImportCounts, ImportRecord } from './imports.ts'

export type FillingDeps = DepsWith<
  'tables' | 'items' | 'leaders' | 'parallelism' | 'bytesLeft' | 'encryption' | 'random' | 'realm' | 'logger'
>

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

class NearQuota extends Error {}

/** Errors: InputChanged; NoSpace; WorkLost; Aborted; those of the bucket and the leaders. */
export async function fillTable(filling: Filling, deps: FillingDeps): Promise<Filled> {
  const { key, table } = filling
  const plan = new ImportPlan(filling, deps.metadata)
  const bytes = async () => (await plan.files()).reduce((sum, { size }) => sum + size, 0)
  const parallelism = await parallelismForLoad(table, key, bytes, deps)
  if (!parallelism) return write(filling, plan, deps)
  return load(filling, plan, { ...deps, parallelism }).catch(async error => {
    if (!(error instanceof NearQuota)) throw error
    // Only the writes through the leaders can stop at the item with which the account is full.
    await parallelism.jobs.end(key)
    return write(filling, plan, deps)
  })
}

async function load(
  filling: Filling,
  plan: ImportPlan,
  deps: FillingDeps & { parallelism: Parallelism },
): Promise<Filled> {
  const { key: id, record, table, bucket, counts, signal } = filling
  const { parallelism, encryption, bytesLeft } = deps
  const copies = 1 + table.localIndexes.length + table.globalIndexes.length
  const allowedBytes = ((await bytesLeft?.(accountOf(table))) ?? Number.POSITIVE_INFINITY) / copies
  const reading = { request: record.request, table, bucket, encryption, run: parallelism.onThread, signal }
  // Servers of version 0.5 can skip input. They get no parts, and what they have read is read again.
  const isUpgrading = false
  const loaded = await loadTable(
    {
      ...{ id, kind: 'import', table, signal },
      isLocal: parallelism.hasOwnStore || parallelism.hasOwnBuckets || isUpgrading,
      source: async () => importSource(record, await plan.files(), reading),
      onProgress(tallies: (Tally | undefined)[]) {
        if (!plan.inventory) throw new WorkLost('an earlier version has planned the import')
        Object.assign(counts, countsOf(tallies))
        if (tallies.reduce((sum, tally) => sum + (tally?.itemBytes ?? 0), 0) > allowedBytes) throw new NearQuota()
      },
      async outcomeOf(states: ImportState[]) {
        const read = states.reduce((sum, { read = NO_FILES }) => sumOf(sum, read), NO_FILES)
        if (read.files < plan.inventory!.files)
          throw new WorkLost('the parts of the import do not account for all files')
        await plan.checkConsumed(read)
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

/** After a crash, all items are written again. */
async function write(
  { record, table, bucket, counts, signal }: Filling,
  plan: ImportPlan,
  deps: FillingDeps,
): Promise<Filled> {
  const reading = { request: record.request, table, bucket, encryption: deps.encryption, run: runHere, signal }
  const tallier = new Tallier(newTally(), record, deps)
  const recount = () => Object.assign(counts, countsOf([tallier.tally]))
  const fill = new Fill(deps, table, signal)
  let read = NO_FILES
  for (const file of await plan.files()) {
    const { name } = file
    let records = 0
    const { refusal } = await readFile(reading, { file }, async page => {
      tallier.addPage(name, page)
      records += page.places.length + page.refused.length
      recount()
      for (const [at, { json }] of [...rowsIn(page.bytes)].entries()) {
        const refuse = ({ message }: Error) => tallier.refuseItem(name, page.places[at]!, message)
        await fill.put(parseJson<Item>(json.toString()), false, refuse)
      }
    })
    if (refusal !== undefined) tallier.refuseFile(name, records, refusal)
    read = withFile(read, file)
  }
  await plan.countRefused(tallier)
  await fill.done()
  recount()
  await plan.checkConsumed(read)
  await untilIndexed(deps, table, signal)
  return { table, failure: failureOf([tallier.tally]) }
}
