/** Runs an export as one step, which has a part for each partition. */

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
import { countingParts } from '../parallel/parallelism.ts'
import { rowTotalsOf } from '../snapshots/manifest.ts'
import { copyOfMoment } from '../snapshots/moment-copy.ts'
import { checkBase, type Moment, storedBytesOf, withKeyring } from '../snapshots/state.ts'
import { getJson, type ObjectRef, putJson } from '../snapshots/verified-objects.ts'
import { ExportFiles } from './export-files.ts'
import { type ExportedPart, type ExportHost, exportPart } from './export-part.ts'
import type { ExportRecord } from './exports.ts'

export const EXPORTED_FILES = 'exported-files'

export type ExportDeps = DepsWith<'objects' | 'buckets' | 'encryption' | 'parallelism'>

/** `base` is the time of the snapshot. The archive may get a nearer one while the export runs. */
type ExportPlan = { record: ExportRecord; account: string; base?: number }

/** A stored state has a `result` in the backup store, because the files of a large table are too many for the metadata. */
type ExportState = { items: number; written?: ExportedPart; result?: ObjectRef }

type ExportPart = Part<ExportPlan, ExportState>

type Opened = { writer: OutputWriter; moment: Moment }

/** Errors: Damaged; NoExportKey; KeyUnavailable; those of the bucket and the store. */
async function openExport({ record, account, base }: ExportPlan, deps: ExportDeps, signal: Signal): Promise<Opened> {
  const { buckets, metadata, encryption } = deps
  const { request, archive } = record
  const bucket = await openExisting(buckets, request.bucket, expectedOwner(request.bucketOwner, account))
  const writer = outputWriter(bucket, request, encryption)
  const objects = cancellableStore(deps.objects, signal)
  const moment = await momentOfArchive({ metadata, objects }, archive, request.time, base ?? request.from)
  checkBase(moment, base)
  return { writer, moment: await withKeyring(moment, encryption) }
}

/** `id` is the key of the export's record. An interrupted partition is written again, under the same names. */
export async function runExport(id: string, plan: ExportPlan, deps: ExportDeps, signal: Signal, count: Count) {
  const { jobs, smallBytes, hasOwnStore, hasOwnBuckets } = deps.parallelism
  const opened = await openExport(plan, deps, signal)
  const { table, parts, time } = opened.moment.manifest
  const files = new ExportFiles(opened.writer, plan.record)
  await files.begin()
  const about = { id, kind: 'export' as const, table: qualifiedName(table), tableId: table.id }
  const states = await jobs.run(about, hasOwnStore || hasOwnBuckets, async job => {
    const weights = parts.map(part => rowTotalsOf(part).bytes + 1)
    const isSmall = storedBytesOf(opened.moment) <= smallBytes
    const inline = isSmall ? (part: ExportPart) => writePart(part, opened, runHere) : undefined
    if (!job.step)
      await job.advance({ name: EXPORTED_FILES, plan: { ...plan, base: time }, weights, span: [0, 1], inline })
    return job.runParts<ExportState>(signal, countingParts(count))
  })
  const all: ExportedPart[] = []
  for (const { written, result } of states) all.push(written ?? (await getJson(deps.objects, result!)))
  const data = all.flatMap(part => part.files)
  const bytes = all.reduce((sum, part) => sum + part.bytes, 0)
  return files.finish(data, bytes, deps.clock.now())
}

/** The part of an export. Its result lies in the folder of the snapshot, and is removed with the snapshot. */
export async function writeExportedFiles(part: ExportPart, deps: ExportDeps): Promise<ExportState> {
  const opened = await openExport(part.plan, deps, part.signal)
  const { items, written } = await writePart(part, opened, deps.parallelism.onThread)
  const nameOf = (sha256: string) => `${opened.moment.folder}exports/${sha256}.zst`
  return { items, result: await putJson(deps.objects, nameOf, written) }
}

async function writePart(part: ExportPart, { writer, moment }: Opened, run: RunWork): Promise<ExportState> {
  const { plan, number, signal } = part
  const [copy, host] = copyOfMoment(moment, moment.manifest.parts[number]!, signal)
  const putData: ExportHost['putData'] = async (name, bytes) => {
    signal.throwIfAborted()
    return writer.putData(name, bytes)
  }
  const report = async (items: number, share: number) => (part.isSaveDue() ? part.save({ items }, share) : undefined)
  const written = await run(exportPart, { moment: copy, about: plan.record }, { ...host, putData, report })
  return { items: written.files.reduce((sum, { itemCount }) => sum + itemCount, 0), written }
}
