/** Reads and creates export records on behalf of requests. */

import type { Clock } from '../../../base/clock.ts'
import type { Random } from '../../../base/random.ts'
import { requireEverywhere } from '../../../cluster/state/protocol.ts'
import { type Realm, stampedId } from '../../../cluster/state/records.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { Filling } from '../../../data/model/table.ts'
import { EXPORTS, FILTERED_EXPORTS } from '../../../ports/metadata/keys.ts'
import type { Metadata, MetadataEntry } from '../../../ports/metadata/metadata.ts'
import type { FilterSpecification } from './export-filter.ts'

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
  filter?: FilterSpecification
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
/** Earlier versions would ignore a filter and export everything, so such records are kept where they do not look. */
export const EXPORT_ROOTS = [EXPORTS, FILTERED_EXPORTS]

export class Exports {
  readonly #deps: ExportDeps

  constructor(deps: ExportDeps) {
    this.#deps = deps
  }

  /** Registers an export for the job runner. `arnOf` builds its ARN from its id. Errors: ValidationException. */
  async create(
    about: Pick<ExportRecord, 'tableName' | 'tableArn' | 'archive' | 'request'>,
    arnOf: (id: string) => string,
  ): Promise<ExportRecord> {
    const { metadata, clock, random, realm } = this.#deps
    const { filter } = about.request
    if (filter) await requireEverywhere(metadata, 'filtered exports')
    const startedAt = clock.now()
    const id = stampedId(startedAt, random.uuid())
    const record: ExportRecord = { id, exportArn: arnOf(id), ...about, status: 'IN_PROGRESS', startedAt }
    const key = exportsPrefix(realm, about.tableName, filter ? FILTERED_EXPORTS : EXPORTS) + id
    await metadata.commit({ guards: [{ key, version: 0 }], puts: [{ key, value: JSON.stringify(record) }] })
    return record
  }

  async find(table: string, id: string): Promise<ExportRecord | undefined> {
    const { metadata, realm } = this.#deps
    for (const root of EXPORT_ROOTS) {
      const entry = await metadata.get(exportsPrefix(realm, table, root) + id)
      if (entry) return exportOf(entry)
    }
    return undefined
  }

  /** Lists the exports of one table or of all tables, newest first. */
  async list(table?: string): Promise<ExportRecord[]> {
    const { metadata, realm } = this.#deps
    const lists = await Promise.all(EXPORT_ROOTS.map(root => metadata.list(exportsPrefix(realm, table, root))))
    return lists
      .flat()
      .map(exportOf)
      .sort((a, b) => (a.id > b.id ? -1 : 1))
  }

  /** Finds the export that was requested with an unexpired client token. */
  async findByToken(table: string, token: string): Promise<ExportRecord | undefined> {
    const since = this.#deps.clock.now() - TOKEN_MS
    const all = await this.list(table)
    return all.find(({ request, startedAt }) => request.clientToken === token && startedAt >= since)
  }
}

export function exportsPrefix({ account, region }: Realm, table?: string, root = EXPORTS): string {
  const all = `${root}${account}/${region}/`
  return table === undefined ? all : `${all}${table}/`
}

/** Lists the export records of all accounts and regions. */
export async function allExports(metadata: Metadata): Promise<MetadataEntry[]> {
  return (await Promise.all(EXPORT_ROOTS.map(root => metadata.list(root)))).flat()
}

export function exportOf({ value }: MetadataEntry): ExportRecord {
  return parseJson<ExportRecord>(value)
}

/** The names of all objects that an export writes start with this text. */
export function exportsFolder(prefix: string | undefined): string {
  return `${prefix ? `${prefix}/` : ''}AWSDynamoDB/`
}
