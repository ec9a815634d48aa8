/** Reads and creates import records on behalf of requests. */

import type { Clock } from '../../../base/clock.ts'
import type { Random } from '../../../base/random.ts'
import { type Realm, stampedId } from '../../../cluster/state/records.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { IMPORTS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'

export type ImportRequest = {
  bucket: string
  bucketOwner?: string
  keyPrefix?: string
  format: 'DYNAMODB_JSON' | 'CSV' | 'ION'
  csv?: { delimiter?: string; headers?: string[] }
  compression: 'NONE' | 'GZIP' | 'ZSTD'
  clientToken?: string
  /** TableCreationParameters as given. */
  parameters: { [member: string]: unknown }
}

export type ImportCounts = { bytes: number; processed: number; imported: number; errors: number }

/** Times are epoch milliseconds. */
export type ImportRecord = {
  id: string
  importArn: string
  /** The table to be made. */
  table: TableRecord
  request: ImportRequest
  status: 'IN_PROGRESS' | 'COMPLETED' | 'FAILED'
  startedAt: number
  endedAt?: number
  counts: ImportCounts
  /** The reason for the status FAILED. It may be set earlier, while the filled table is being activated. */
  failure?: { code: string; message: string }
}

export type ImportDeps = { metadata: Metadata; clock: Clock; random: Random; realm: Realm }

const TOKEN_MS = 8 * 3600 * 1000

export class Imports {
  readonly #deps: ImportDeps

  constructor(deps: ImportDeps) {
    this.#deps = deps
  }

  /** Registers an import for the job runner. `arnOf` builds its ARN from its id. */
  async create(table: TableRecord, request: ImportRequest, arnOf: (id: string) => string): Promise<ImportRecord> {
    const { metadata, clock, random, realm } = this.#deps
    const startedAt = clock.now()
    const id = stampedId(startedAt, random.uuid())
    const counts = { bytes: 0, processed: 0, imported: 0, errors: 0 }
    const about = { id, importArn: arnOf(id), request, counts, startedAt, status: 'IN_PROGRESS' as const }
    const key = importsPrefix(realm, table.name) + id
    const record: ImportRecord = { ...about, table: { ...table, filling: { kind: 'import', key } } }
    await metadata.commit({ guards: [{ key, version: 0 }], puts: [{ key, value: JSON.stringify(record) }] })
    return record
  }

  async find(table: string, id: string): Promise<ImportRecord | undefined> {
    const entry = await this.#deps.metadata.get(importsPrefix(this.#deps.realm, table) + id)
    return entry && (JSON.parse(entry.value) as ImportRecord)
  }

  /** Lists the imports of one table or of all tables, newest first. */
  async list(table?: string): Promise<ImportRecord[]> {
    const entries = await this.#deps.metadata.list(importsPrefix(this.#deps.realm, table))
    return entries.map(({ value }) => JSON.parse(value) as ImportRecord).sort((a, b) => (a.id > b.id ? -1 : 1))
  }

  /** Finds the import that was requested with an unexpired client token. */
  async findByToken(token: string): Promise<ImportRecord | undefined> {
    const since = this.#deps.clock.now() - TOKEN_MS
    return (await this.list()).find(({ request, startedAt }) => request.clientToken === token && startedAt >= since)
  }
}

export function importsPrefix({ account, region }: Realm, table?: string): string {
  const all = `${IMPORTS}${account}/${region}/`
  return table === undefined ? all : `${all}${table}/`
}
