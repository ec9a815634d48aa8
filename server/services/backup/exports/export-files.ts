/** Writes an export in DynamoDB's layout: gzipped data files and the manifests that list them. */

import { hash } from 'node:crypto'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import { type ExportRecord, exportsFolder } from './exports.ts'

/** What the manifests say about an export. */
export type ExportAbout = Pick<ExportRecord, 'id' | 'tableArn' | 'exportArn' | 'startedAt' | 'request'> & {
  archive: { tableId: string }
}

/** Stores a data file of an export, and returns the stored bytes. */
export type PutDataFile = (name: string, bytes: Uint8Array) => Promise<Uint8Array>

/** A line of manifest-files.json. */
export type DataFile = { itemCount: number; md5Checksum: string; etag: string; dataFileS3Key: string }

/** Bytes of lines in a file, before compression. */
const FILE_BYTES = 16 * 1024 * 1024
const BASE32 = 'abcdefghijklmnopqrstuvwxyz234567'
const NAME_LENGTH = 26

/** Writes one series of data files. The names depend on `series`, so that several can be written at once. */
export class DataFiles {
  readonly #about: ExportAbout
  readonly #put: PutDataFile
  readonly #series: string
  readonly #files: DataFile[] = []
  #lines: string[] = []
  #bytes = 0

  constructor(about: ExportAbout, put: PutDataFile, series = '') {
    this.#about = about
    this.#put = put
    this.#series = series
  }

  /** The lines of a file stay in memory until they reach `fileBytes`. */
  async write(line: string, fileBytes = FILE_BYTES): Promise<void> {
    this.#lines.push(line)
    this.#bytes += line.length
    if (this.#bytes >= fileBytes) await this.#cut()
  }

  /** Returns the files. There is always at least one. */
  async end(): Promise<DataFile[]> {
    if (this.#lines.length > 0 || this.#files.length === 0) await this.#cut()
    return this.#files
  }

  async #cut(): Promise<void> {
    const text = this.#lines.map(line => `${line}\n`).join('')
    const compressed = await promisify(gzip)(text, { chunkSize: 256 * 1024 })
    const { id, request } = this.#about
    const suffix = request.format === 'ION' ? 'ion' : 'json'
    const folder = `${exportsFolder(request.prefix)}${request.from === undefined ? `${id}/` : ''}data/`
    const name = `${folder}${nameOf(`${id}/${this.#series}${this.#files.length}`)}.${suffix}.gz`
    const md5 = hash('md5', await this.#put(name, compressed), 'buffer')
    const checksums = { md5Checksum: md5.toString('base64'), etag: md5.toString('hex') }
    this.#files.push({ itemCount: this.#lines.length, ...checksums, dataFileS3Key: name })
    this.#lines = []
    this.#bytes = 0
  }
}

/** Writes the files of an export that have no items. */
export class ExportFiles {
  readonly #objects: Pick<ObjectStore, 'put'>
  readonly #about: ExportAbout
  readonly #folder: string

  constructor(objects: Pick<ObjectStore, 'put'>, about: ExportAbout) {
    this.#objects = objects
    this.#about = about
    this.#folder = `${exportsFolder(about.request.prefix)}${about.id}/`
  }

  begin(): Promise<void> {
    return this.#objects.put(`${this.#folder}_started`, Buffer.alloc(0))
  }

  /** Writes the manifests and returns the result for the export record. `bytes` is the total item size. */
  async finish(data: DataFile[], bytes: number, endedAt: number): Promise<NonNullable<ExportRecord['result']>> {
    const files = `${this.#folder}manifest-files.json`
    const manifest = `${this.#folder}manifest-summary.json`
    const items = data.reduce((sum, { itemCount }) => sum + itemCount, 0)
    await this.#putChecked(files, data.map(file => `${JSON.stringify(file)}\n`).join(''))
    await this.#putChecked(manifest, JSON.stringify(summaryOf(this.#about, files, { items, bytes, endedAt })))
    return { manifest, items, bytes }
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
