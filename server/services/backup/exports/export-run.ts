/** Runs the partitions of an export: one after the other on the controller, or as the parts of a parallel job. */

import type { Signal } from '../../../base/async/signal.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import type { Count } from '../../../cluster/jobs/job-runner.ts'
import type { Part } from '../../../cluster/jobs/parallel/records.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import { openExisting } from '../../../ports/objects/objects.ts'
import { momentOfArchive } from '../archives/archives.ts'
import { expectedOwner } from '../bucket-owner.ts'
import type { DepsWith } from '../deps.ts'
import { type OutputWriter, outputWriter } from '../encryption.ts'
import { type RunWork, runHere } from '../parallel/job-threads.ts'
import { countingParts, type Parallelism } from '../parallel/parallelism.ts'
import { rowTotalsOf } from '../snapshots/manifest.ts'
import { copyOfMoment } from '../snapshots/moment-copy.ts'
import { checkBase, type Moment, withKeyring } from '../snapshots/state.ts'
import { getJson, type ObjectRef, putJson } from '../snapshots/verified-objects.ts'
import { type ExportedPart, type ExportHost, exportPart } from './export-part.ts'
import type { ExportRecord } from './exports.ts'

export const EXPORTED_FILES = 'exported-files'

export type ExportDeps = DepsWith<'objects' | 'buckets' | 'encryption'>

/** `base` is the time of the snapshot. The archive may get a nearer one while the export runs. */
type ExportPlan = { record: ExportRecord; account: string; base?: number }

/** The result is an object of the backup store, because the files of a large table are too many for the metadata. */
type ExportState = { items: number; result?: ObjectRef }

type Opened = { writer: OutputWriter; moment: Moment }

/** Errors: Damaged; NoExportKey; KeyUnavailable; those of the bucket and the store. */
export async function openExport(
  { record, account, base }: ExportPlan,
  deps: ExportDeps,
  signal: Signal,
): Promise<Opened> {
  const { buckets, metadata, encryption } = deps
  const { request, archive } = record
  const bucket = await openExisting(buckets, request.bucket, expectedOwner(request.bucketOwner, account))
  const writer = outputWriter(bucket, request, encryption)
  const objects = cancellableStore(deps.objects, signal)
  const moment = await momentOfArchive({ metadata, objects }, archive, request.time, base ?? request.from)
  checkBase(moment, base)
  return { writer, moment: await withKeyring(moment, encryption) }
}

export async function exportHere(
  record: ExportRecord,
  opened: Opened,
  signal: Signal,
  count: Count,
): Promise<ExportedPart[]> {
  const parts: ExportedPart[] = []
  for (const number of opened.moment.manifest.parts.keys()) {
    const counting = countingParts(count)
    parts.push(await writePart(record, opened, number, runHere, signal, async items => counting([{ items }])))
  }
  return parts
}

/** `id` is the key of the export's record. An interrupted partition is written again, under the same names. */
export function exportInParallel(
  id: string,
  plan: ExportPlan,
  { moment: { manifest } }: Opened,
  { objects, parallelism }: ExportDeps & { parallelism: Parallelism },
  signal: Signal,
  count: Count,
): Promise<ExportedPart[]> {
  const about = { id, kind: 'export' as const, table: qualifiedName(manifest.table), tableId: manifest.table.id }
  return parallelism.jobs.run(about, parallelism.hasOwnStore || parallelism.hasOwnBuckets, async job => {
    const weights = manifest.parts.map(part => rowTotalsOf(part).bytes + 1)
    if (!job.step)
      await job.advance({ name: EXPORTED_FILES, plan: { ...plan, base: manifest.time }, weights, span: [0, 1] })
    const parts: ExportedPart[] = []
    for (const { result } of await job.runParts<ExportState>(signal, countingParts(count)))
      parts.push(await getJson(objects, result!))
    return parts
  })
}

/** The part of a parallel export. Its result lies in the folder of the snapshot, and is removed with the snapshot. */
export async function writeExportedFiles(
  part: Part<ExportPlan, ExportState>,
  deps: ExportDeps & { parallelism: Parallelism },
): Promise<ExportState> {
  const { plan, number, signal } = part
  const opened = await openExport(plan, deps, signal)
  const report = async (items: number, share: number) => (part.isSaveDue() ? part.save({ items }, share) : undefined)
  const written = await writePart(plan.record, opened, number, deps.parallelism.onThread, signal, report)
  const nameOf = (sha256: string) => `${opened.moment.folder}exports/${sha256}.zst`
  const items = written.files.reduce((sum, { itemCount }) => sum + itemCount, 0)
  return { items, result: await putJson(deps.objects, nameOf, written) }
}

function writePart(
  about: ExportRecord,
  { writer, moment }: Opened,
  number: number,
  run: RunWork,
  signal: Signal,
  report: ExportHost['report'],
): Promise<ExportedPart> {
  const [copy, host] = copyOfMoment(moment, moment.manifest.parts[number]!, signal)
  const putData: ExportHost['putData'] = async (name, bytes) => {
    signal.throwIfAborted()
    return writer.putData(name, bytes)
  }
  return run(exportPart, { moment: copy, about }, { ...host, putData, report })
}
