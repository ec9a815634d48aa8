/** Writes an export in DynamoDB's layout: gzipped data files and the manifests that list them. */

import { hash } from 'node:crypto'
import { promisify } from 'node:util'
import { gzip as gzipSync } from 'node:zlib'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import type { PutDataFile } from '../encryption.ts'
import { type ExportRecord, exportsFolder } from './exports.ts'

/** What the manifests say about an export. */
export type ExportAbout = Pick<ExportRecord, 'id' | 'tableArn' | 'exportArn' | 'startedAt' | 'request'> & {
  archive: { tableId: string }
}

/** A line of manifest-files.json. */
type DataFile = { itemCount: number; md5Checksum: string; etag: string; dataFileS3Key: string }

/** Bytes of lines in a file, before compression. */
const FILE_BYTES = 16 * 1024 * 1024
const BASE32 = 'abcdefghijklmnopqrstuvwxyz234567'
const NAME_LENGTH = 26

const gzip = promisify(gzipSync)

export class ExportFiles {
  readonly #objects: Pick<ObjectStore, 'put'>
  readonly #record: ExportAbout
  readonly #putData: PutDataFile
  readonly #folder: string
  readonly #files: DataFile[] = []
  #lines: string[] = []
  #bytes = 0
  #items = 0

  constructor(objects: Pick<ObjectStore, 'put'>, record: ExportAbout, putData: PutDataFile) {
    this.#putData = putData
    this.#objects = objects
    this.#record = record
    this.#folder = exportsFolder(record.request.prefix)
  }

  begin(): Promise<void> {
    return this.#objects.put(`${this.#folder}${this.#record.id}/_started`, Buffer.alloc(0))
  }

  /** The lines of a file stay in memory until they reach `fileBytes`. */
  async write(line: string, fileBytes = FILE_BYTES): Promise<void> {
    this.#lines.push(line)
    this.#bytes += line.length
    if (this.#bytes >= fileBytes) await this.#cut()
  }

  /** Ends a partition, which always gets at least one file. `before` is the result of `count` at its start. */
  async endPartition(before: number): Promise<void> {
    if (this.#lines.length > 0 || this.count() === before) await this.#cut()
  }

  /** Returns the number of files written so far. */
  count(): number {
    return this.#files.length
  }

  /** Writes the manifests and returns the result for the export record. `bytes` is the total item size. */
  async finish(bytes: number, endedAt: number): Promise<NonNullable<ExportRecord['result']>> {
    const folder = `${this.#folder}${this.#record.id}/`
    const files = `${folder}manifest-files.json`
    const manifest = `${folder}manifest-summary.json`
    await this.#putChecked(files, this.#files.map(file => `${JSON.stringify(file)}\n`).join(''))
    const summary = summaryOf(this.#record, files, { items: this.#items, bytes, endedAt })
    await this.#putChecked(manifest, JSON.stringify(summary))
    return { manifest, items: this.#items, bytes }
  }

  async #cut(): Promise<void> {
    const compressed = await gzip(this.#lines.map(line => `${line}\n`).join(''))
    const { id, request } = this.#record
    const suffix = request.format === 'ION' ? 'ion' : 'json'
    const folder = request.from === undefined ? `${this.#folder}${id}/data/` : `${this.#folder}data/`
    const name = `${folder}${nameOf(`${id}/${this.#files.length}`)}.${suffix}.gz`
    const stored = await this.#putData(name, compressed)
    const md5Checksum = hash('md5', stored, 'base64')
    const etag = hash('md5', stored, 'hex')
    this.#files.push({ itemCount: this.#lines.length, md5Checksum, etag, dataFileS3Key: name })
    this.#items += this.#lines.length
    this.#lines = []
    this.#bytes = 0
  }

  async #putChecked(name: string, text: string): Promise<void> {
    await this.#objects.put(name, Buffer.from(text))
    const checksum = name.replace(/\.json$/, '.checksum')
    await this.#objects.put(checksum, Buffer.from(hash('md5', text, 'base64')))
  }
}

/** File names are deterministic, so a restarted export overwrites its earlier files. */
function nameOf(seed: string): string {
  const bytes = hash('sha256', seed, 'buffer')
  return [...bytes.subarray(0, NAME_LENGTH)].map(byte => BASE32[byte % BASE32.length]).join('')
}

function summaryOf(
  { request, exportArn, startedAt, tableArn, archive }: ExportAbout,
  manifestFilesS3Key: string,
  { items, bytes, endedAt }: { items: number; bytes: number; endedAt: number },
): object {
  const isFull = request.from === undefined
  const times = isFull
    ? { exportTime: iso(request.time) }
    : { exportFromTime: iso(request.from!), exportToTime: iso(request.time) }
  return {
    version: isFull ? '2020-06-30' : '2023-08-01',
    exportArn,
    startTime: iso(startedAt),
    endTime: iso(endedAt),
    tableArn,
    tableId: archive.tableId,
    ...times,
    s3Bucket: request.bucket,
    s3Prefix: request.prefix ?? null,
    s3SseAlgorithm: request.sse,
    s3SseKmsKeyId: request.kmsKey ?? null,
    manifestFilesS3Key,
    billedSizeBytes: bytes,
    itemCount: items,
    outputFormat: request.format,
    ...(!isFull && { outputView: request.view, exportType: 'INCREMENTAL_EXPORT' }),
  }
}

function iso(time: number): string {
  return new Date(time).toISOString()
}
