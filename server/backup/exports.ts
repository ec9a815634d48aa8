/** Reads and creates export records on behalf of requests. */
import type { Clock } from '../base/clock.ts'
import type { Random } from '../base/random.ts'
import { type Realm, stampedId } from '../cluster/records.ts'
import type { Metadata } from '../metadata/metadata.ts'
import type { Filling } from '../model/table.ts'

/** Times are epoch milliseconds. */
export type ExportRequest = {
  /** Undefined if the request did not say, which means FULL_EXPORT. */
  type: 'FULL_EXPORT' | 'INCREMENTAL_EXPORT' | undefined
  /** The time of a full export, or the exclusive end of an incremental one. */
  time: number
  /** The start of an incremental export. */
  from?: number
  view?: 'NEW_IMAGE' | 'NEW_AND_OLD_IMAGES'
  bucket: string
  bucketOwner?: string
  prefix?: string
  sse: 'AES256' | 'KMS'
  kmsKey?: string
  format: 'DYNAMODB_JSON' | 'ION'
  clientToken?: string
  /** The times as given in the request, used to recognize a repeated request. */
  asked: string
}

export type ExportRecord = {
  id: string
  tableName: string
  tableArn: string
  exportArn: string
  archive: Pick<Extract<Filling, { kind: 'archive' }>, 'tableId' | 'archive'>
  request: ExportRequest
  status: 'IN_PROGRESS' | 'COMPLETED' | 'FAILED'
  startedAt: number
  endedAt?: number
  /** The items that the running attempt has written so far. */
  written?: number
  /** The result is set when the status is COMPLETED. */
  result?: { manifest: string; items: number; bytes: number }
  /** The failure is set when the status is FAILED. */
  failure?: { code: string; message: string }
}

export type ExportDeps = { metadata: Metadata; clock: Clock; random: Random; realm: Realm }

/** How long a client token is remembered. */
const TOKEN_MS = 8 * 3600 * 1000
export const EXPORTS = 'exports/'

export class Exports {
  readonly #deps: ExportDeps

  constructor(deps: ExportDeps) {
    this.#deps = deps
  }

  /** Registers an export for the job runner. `arnOf` builds its ARN from its id. */
  async create(
    about: Pick<ExportRecord, 'tableName' | 'tableArn' | 'archive' | 'request'>,
    arnOf: (id: string) => string,
  ): Promise<ExportRecord> {
    const { metadata, clock, random, realm } = this.#deps
    const startedAt = clock.now()
    const id = stampedId(startedAt, random.uuid())
    const record: ExportRecord = { id, exportArn: arnOf(id), ...about, status: 'IN_PROGRESS', startedAt }
    const key = exportKey(realm, about.tableName, id)
    await metadata.commit({ guards: [{ key, version: 0 }], puts: [{ key, value: JSON.stringify(record) }] })
    return record
  }

  async find(table: string, id: string): Promise<ExportRecord | undefined> {
    const entry = await this.#deps.metadata.get(exportKey(this.#deps.realm, table, id))
    return entry && (JSON.parse(entry.value) as ExportRecord)
  }

  /** Lists the exports of one table or of all tables, newest first. */
  async list(table?: string): Promise<ExportRecord[]> {
    const entries = await this.#deps.metadata.list(exportsPrefix(this.#deps.realm, table))
    return entries.map(({ value }) => JSON.parse(value) as ExportRecord).sort((a, b) => (a.id > b.id ? -1 : 1))
  }

  /** Finds the export that was requested with an unexpired client token. */
  async findByToken(table: string, token: string): Promise<ExportRecord | undefined> {
    const since = this.#deps.clock.now() - TOKEN_MS
    const all = await this.list(table)
    return all.find(({ request, startedAt }) => request.clientToken === token && startedAt >= since)
  }
}

export function exportsPrefix({ account, region }: Realm, table?: string): string {
  const all = `${EXPORTS}${account}/${region}/`
  return table === undefined ? all : `${all}${table}/`
}

function exportKey(realm: Realm, table: string, id: string): string {
  return exportsPrefix(realm, table) + id
}
