/** Fills the table of an import: a small one through its leaders, and a large one by building its stores. */

import type { Signal } from '../../../base/signal.ts'
import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import { Fill } from '../../../cluster/jobs/fill.ts'
import { accountOf } from '../../../data/model/account.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { rowsIn } from '../../../engine/detached/row-batch.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { loadTable, sharingForLoad } from '../loading/load-table.ts'
import { untilIndexed } from '../restores/readiness.ts'
import { runHere } from '../sharing/job-threads.ts'
import { type Sharing, SMALL_BYTES } from '../sharing/sharing.ts'
import { filesOf, readFile } from './import-reader.ts'
import { importSource } from './import-source.ts'
import { countsOf, failureOf, newTally, Tallier, type Tally } from './import-tally.ts'
import type { ImportCounts, ImportRecord } from './imports.ts'

export type FillingDeps = DepsWith<
  'tables' | 'items' | 'leaders' | 'sharing' | 'bytesLeft' | 'encryption' | 'random' | 'realm' | 'logger'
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

/** Errors: NoSpace; WorkLost; Aborted; those of the bucket and the leaders. */
export async function fillTable(filling: Filling, deps: FillingDeps): Promise<Filled> {
  const { key, record, table, bucket } = filling
  let bytes = 0
  for await (const { size } of filesOf({ bucket, request: record.request })) if ((bytes += size) > SMALL_BYTES) break
  const sharing = await sharingForLoad(table, key, bytes, deps)
  if (!sharing) return write(filling, deps)
  return load(filling, { ...deps, sharing }).catch(async error => {
    if (!(error instanceof NearQuota)) throw error
    // Only the writes through the leaders can stop at the item with which the account is full.
    await sharing.jobs.end(key)
    return write(filling, deps)
  })
}

async function load(filling: Filling, deps: FillingDeps & { sharing: Sharing }): Promise<Filled> {
  const { key: id, record, table, bucket, counts, signal } = filling
  const { sharing, encryption, bytesLeft } = deps
  const copies = 1 + table.localIndexes.length + table.globalIndexes.length
  const allowedBytes = ((await bytesLeft?.(accountOf(table))) ?? Number.POSITIVE_INFINITY) / copies
  const reading = { request: record.request, table, bucket, encryption, run: sharing.onThread, signal }
  const loaded = await loadTable(
    {
      ...{ id, kind: 'import', table, signal },
      isLocal: sharing.hasOwnStore || sharing.hasOwnBuckets,
      source: () => importSource(record, reading),
      onProgress(tallies: (Tally | undefined)[]) {
        Object.assign(counts, countsOf(tallies))
        if (tallies.reduce((sum, tally) => sum + (tally?.itemBytes ?? 0), 0) > allowedBytes) throw new NearQuota()
      },
      outcomeOf: (tallies: Tally[]) => ({ counts: countsOf(tallies), failure: failureOf(tallies) }),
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
async function write({ record, table, bucket, counts, signal }: Filling, deps: FillingDeps): Promise<Filled> {
  const reading = { request: record.request, table, bucket, encryption: deps.encryption, run: runHere, signal }
  const tallier = new Tallier(newTally(), record, deps)
  const recount = () => Object.assign(counts, countsOf([tallier.tally]))
  const fill = new Fill(deps, table, signal)
  recount()
  for await (const { name } of filesOf(reading)) {
    let records = 0
    const { refusal } = await readFile(reading, { name }, async page => {
      tallier.addPage(name, page)
      records += page.places.length + page.refused.length
      recount()
      for (const [at, { json }] of [...rowsIn(page.bytes)].entries()) {
        const refuse = ({ message }: Error) => tallier.refuseItem(name, page.places[at]!, message)
        await fill.put(parseJson<Item>(json.toString()), false, refuse)
      }
    })
    if (refusal !== undefined) tallier.refuseFile(name, records, refusal)
  }
  await fill.done()
  recount()
  await untilIndexed(deps, table, signal)
  return { table, failure: failureOf([tallier.tally]) }
}
