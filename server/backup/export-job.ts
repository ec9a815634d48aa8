/** Writes pending exports to their buckets. An interrupted export starts again. */

import type { Clock } from '../base/clock.ts'
import { inRegion, type Realm } from '../cluster/records.ts'
import type { TableKeys } from '../encryption/table-keys.ts'
import type { Metadata, MetadataEntry } from '../metadata/metadata.ts'
import type { Item } from '../model/item.ts'
import { parseJson } from '../model/json.ts'
import { keyOf } from '../model/key.ts'
import type { KeySchema } from '../model/schema.ts'
import { itemSize } from '../model/size.ts'
import { schemaOf } from '../model/table.ts'
import { BucketDenied, BucketMissing, type Buckets, NameRefused, type ObjectStore } from '../objects/objects.ts'
import { momentOfArchive } from './archives.ts'
import { cancellableStore } from './cancellable-store.ts'
import { type Change, changesOfPart } from './changes.ts'
import { dataFileWriter, NoExportKey } from './encryption.ts'
import { ExportFiles } from './export-files.ts'
import { EXPORTS, type ExportRecord, type ExportRequest } from './exports.ts'
import { ionChange, ionItem } from './ion-writer.ts'
import { JobRecord } from './job-record.ts'
import { type Count, type JobSource, type Stopped, type Task, throwIfStopped } from './job-runner.ts'
import { RetryLimit } from './retry-limit.ts'
import { Damaged } from './sealed.ts'
import { itemsOfPart, withKeyring } from './state.ts'

export type ExportJobDeps = {
  metadata: Metadata
  objects: ObjectStore
  buckets: Buckets
  encryption?: TableKeys
  clock: Clock
  realm: Realm
}

type Failure = NonNullable<ExportRecord['failure']>

export class ExportJob implements JobSource {
  readonly #deps: ExportJobDeps
  readonly #retries: RetryLimit

  constructor(deps: ExportJobDeps) {
    this.#deps = deps
    this.#retries = new RetryLimit(deps.clock)
  }

  async tasks(): Promise<Task[]> {
    const { metadata, realm } = this.#deps
    const entries = inRegion(await metadata.list(EXPORTS), realm.region)
    return entries.flatMap(entry => {
      const record = JSON.parse(entry.value) as ExportRecord
      return record.status === 'IN_PROGRESS'
        ? {
            key: entry.key,
            job: { kind: 'export', table: record.tableName },
            run: (stopped, count) => this.#export(entry, record, stopped, count),
          }
        : []
    })
  }

  async #export(entry: MetadataEntry, record: ExportRecord, stopped: Stopped, count: Count): Promise<void> {
    const stored = new JobRecord<ExportRecord>(this.#deps, entry.key)
    let written = 0
    const counting: Count = items => {
      written += items
      count(items)
    }
    const writing = stored.reportDuring(this.#write(record, stopped, counting), () => ({ written }))
    const outcome = await writing.then(
      result => ({ status: 'COMPLETED' as const, result }),
      error => {
        throwIfStopped(stopped)
        const failure = permanentFailure(error) ?? this.#retries.failure(record.id, error, written)
        return { status: 'FAILED' as const, failure }
      },
    )
    await stored.update({ ...outcome, endedAt: this.#deps.clock.now() })
    this.#retries.forget(record.id)
  }

  async #write(record: ExportRecord, stopped: Stopped, count: Count): Promise<NonNullable<ExportRecord['result']>> {
    const { buckets, clock, metadata, encryption } = this.#deps
    const { request, archive } = record
    const bucket = await buckets.open(request.bucket)
    if (!bucket) throw new BucketMissing('The specified bucket does not exist')
    const files = new ExportFiles(bucket, record, dataFileWriter(bucket, request, encryption))
    await files.begin()
    const objects = cancellableStore(this.#deps.objects, stopped)
    const archived = await momentOfArchive({ metadata, objects }, archive, request.time, request.from)
    const moment = await withKeyring(archived, encryption)
    const { key } = schemaOf(moment.manifest.table)
    let bytes = 0
    for (const part of moment.manifest.parts) {
      const before = files.count()
      if (request.from === undefined) {
        for await (const json of itemsOfPart(moment, part, key)) {
          throwIfStopped(stopped)
          const item = parseJson<Item>(json)
          await files.write(request.format === 'ION' ? ionItem(item) : `{"Item":${json}}`)
          count(1)
          bytes += itemSize(item)
        }
      } else {
        for await (const change of changesOfPart(moment, part, key, request.from)) {
          throwIfStopped(stopped)
          const line = changeLine(change, key, request)
          await files.write(line)
          count(1)
          bytes += line.length
        }
      }
      await files.endPartition(before)
    }
    return files.finish(bytes, clock.now())
  }
}

function changeLine({ before, after, time }: Change, key: KeySchema, { view, format }: ExportRequest): string {
  const keys = keyOf(key, parseJson<Item>((after ?? before)!))
  const old = view === 'NEW_AND_OLD_IMAGES' ? before : undefined
  if (format === 'ION') return ionChange({ keys, time, before: itemOf(old), after: itemOf(after) })
  const metadata = `{"WriteTimestampMicros":{"N":"${time * 1000}"}}`
  const images = (after ? `,"NewImage":${after}` : '') + (old ? `,"OldImage":${old}` : '')
  return `{"Metadata":${metadata},"Keys":${JSON.stringify(keys)}${images}}`
}

function itemOf(json: string | undefined): Item | undefined {
  return json === undefined ? undefined : parseJson<Item>(json)
}

/** Returns the export's failure if a retry cannot help. */
function permanentFailure(error: Error): Failure | undefined {
  const { message } = error
  if (error instanceof BucketMissing) return { code: 'S3NoSuchBucket', message }
  if (error instanceof BucketDenied) return { code: 'S3AccessDenied', message }
  if (error instanceof NameRefused) return { code: 'S3InvalidPrefix', message }
  if (error instanceof NoExportKey) return { code: 'KmsNotFoundException', message }
  if (error instanceof Damaged) return { code: 'InternalServerError', message }
  return undefined
}
