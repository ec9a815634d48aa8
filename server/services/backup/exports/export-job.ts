/** Writes pending exports to their buckets. An interrupted export starts again. */

import type { Signal } from '../../../base/signal.ts'
import { type JobFailure, listJobs } from '../../../cluster/jobs/account-jobs.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import { JobRecord } from '../../../cluster/jobs/job-record.ts'
import type { Count, JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { RetryLimit } from '../../../cluster/jobs/retry-limit.ts'
import { inRegion, realmOf } from '../../../cluster/state/records.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { keyOf } from '../../../data/model/key.ts'
import type { KeySchema } from '../../../data/model/schema.ts'
import { itemSize } from '../../../data/model/size.ts'
import { schemaOf } from '../../../data/model/table.ts'
import { openExisting } from '../../../ports/objects/objects.ts'
import { momentOfArchive } from '../archives/archives.ts'
import { expectedOwner } from '../bucket-owner.ts'
import type { DepsWith } from '../deps.ts'
import { outputWriter } from '../encryption.ts'
import { ionChange, ionItem, NotUnicode } from '../formats/ion-writer.ts'
import { type Change, changesOfPart } from '../snapshots/changes.ts'
import type { SnapshotPart } from '../snapshots/snapshot.ts'
import { itemsOfPart, type Moment, withKeyring } from '../snapshots/state.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { storageFailure } from '../storage-failure.ts'
import { ExportFiles } from './export-files.ts'
import { ExportFilter } from './export-filter.ts'
import { EXPORT_ROOTS, type ExportRecord, type ExportRequest } from './exports.ts'

type ExportJobDeps = DepsWith<'objects' | 'buckets' | 'encryption' | 'realm'>

export class ExportJob implements JobSource {
  readonly watched = EXPORT_ROOTS
  readonly #deps: ExportJobDeps
  readonly #retries: RetryLimit

  constructor(deps: ExportJobDeps) {
    this.#deps = deps
    this.#retries = new RetryLimit(deps.clock)
  }

  async tasks(): Promise<Task[]> {
    const { metadata, realm } = this.#deps
    return inRegion(await listJobs<ExportRecord>(metadata, EXPORT_ROOTS), realm.region)
      .filter(({ record }) => record.status === 'IN_PROGRESS')
      .map(({ key, record }) => ({
        key,
        job: { kind: 'export', table: record.tableName },
        run: (signal, count) => this.#export(key, record, signal, count),
      }))
  }

  async #export(key: string, record: ExportRecord, signal: Signal, count: Count): Promise<void> {
    const stored = new JobRecord<ExportRecord>(this.#deps, key)
    let written = 0
    const counting: Count = items => {
      written += items
      count(items)
    }
    const writing = stored.reportDuring(this.#write(record, realmOf(key).account, signal, counting), () => ({
      written,
    }))
    const outcome = await writing.then(
      result => ({ status: 'COMPLETED' as const, result }),
      error => {
        signal.throwIfAborted()
        const failure = permanentFailure(error) ?? this.#retries.failure(record.id, error, written)
        return { status: 'FAILED' as const, failure }
      },
    )
    await stored.update({ ...outcome, endedAt: this.#deps.clock.now() })
    this.#retries.forget(record.id)
  }

  async #write(
    record: ExportRecord,
    account: string,
    signal: Signal,
    count: Count,
  ): Promise<NonNullable<ExportRecord['result']>> {
    const { buckets, clock, metadata, encryption } = this.#deps
    const { request, archive } = record
    const bucket = await openExisting(buckets, request.bucket, expectedOwner(request.bucketOwner, account))
    const writer = outputWriter(bucket, request, encryption)
    const files = new ExportFiles(writer, record, writer.putData)
    await files.begin()
    const objects = cancellableStore(this.#deps.objects, signal)
    const archived = await momentOfArchive({ metadata, objects }, archive, request.time, request.from)
    const moment = await withKeyring(archived, encryption)
    const { key } = schemaOf(moment.manifest.table)
    const filter = new ExportFilter(request.filter ?? {}, key)
    let bytes = 0
    for (const part of moment.manifest.parts) {
      const before = files.count()
      const slice = moment.manifest.table.partitions.find(({ id }) => id === part.partition)!
      if (filter.reads(slice)) {
        for await (const line of linesOfPart(moment, part, key, request, filter)) {
          signal.throwIfAborted()
          if (!line) continue
          await files.write(line.text)
          count(1)
          bytes += line.bytes
        }
      }
      await files.endPartition(before)
    }
    return files.finish(bytes, clock.now())
  }
}

/** `bytes` counts towards BilledSizeBytes. */
type Line = { text: string; bytes: number }

/** Yields undefined for an item that the filter leaves out, so that the caller can stop at any item. */
async function* linesOfPart(
  moment: Moment,
  part: SnapshotPart,
  key: KeySchema,
  request: ExportRequest,
  filter: ExportFilter,
): AsyncGenerator<Line | undefined> {
  const { from } = request
  if (from === undefined) for await (const json of itemsOfPart(moment, part, key)) yield itemLine(json, request, filter)
  else for await (const change of changesOfPart(moment, part, key, from)) yield changeLine(change, key, request, filter)
}

function itemLine(json: string, { format }: ExportRequest, filter: ExportFilter): Line | undefined {
  const whole = parseJson<Item>(json)
  if (!filter.matches(whole)) return undefined
  const item = filter.project?.(whole) ?? whole
  const text = format === 'ION' ? ionItem(item) : `{"Item":${item === whole ? json : JSON.stringify(item)}}`
  return { text, bytes: itemSize(item) }
}

/** The filter sees the latest image, or the old one of a deleted item. The projection does not apply to the keys. */
function changeLine(change: Change, key: KeySchema, request: ExportRequest, filter: ExportFilter): Line | undefined {
  const latest = parseJson<Item>((change.after ?? change.before)!)
  if (!filter.matches(latest)) return undefined
  const { project } = filter
  const shown = (json: string | undefined) => (json && project ? JSON.stringify(project(parseJson<Item>(json))) : json)
  const before = request.view === 'NEW_AND_OLD_IMAGES' ? shown(change.before) : undefined
  const text = changeText({ before, after: shown(change.after), time: change.time }, keyOf(key, latest), request)
  return { text, bytes: text.length }
}

function changeText({ before, after, time }: Change, keys: Item, { format }: ExportRequest): string {
  if (format === 'ION') return ionChange({ keys, time, before: itemOf(before), after: itemOf(after) })
  const metadata = `{"WriteTimestampMicros":{"N":"${time * 1000}"}}`
  const images = (after ? `,"NewImage":${after}` : '') + (before ? `,"OldImage":${before}` : '')
  return `{"Metadata":${metadata},"Keys":${JSON.stringify(keys)}${images}}`
}

function itemOf(json: string | undefined): Item | undefined {
  return json === undefined ? undefined : parseJson<Item>(json)
}

/** Returns the export's failure if a retry cannot help. */
function permanentFailure(error: Error): JobFailure | undefined {
  if (error instanceof NotUnicode) return { code: 'ValidationException', message: error.message }
  return error instanceof Damaged ? { code: 'InternalServerError', message: error.message } : storageFailure(error)
}
