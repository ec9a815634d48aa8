/** Reads and creates import records on behalf of requests. */

import { type AccountJobDeps, AccountJobs, type RequestedJob } from '../../../cluster/jobs/account-jobs.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { IMPORTS } from '../../../ports/metadata/keys.ts'
import type { Inventory } from '../planned-files.ts'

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

export type ImportRecord = RequestedJob<ImportRequest> & {
  importArn: string
  /** The table to be made. */
  table: TableRecord
  counts: ImportCounts
  /** The files with which the import began. It is absent until they have been listed. */
  input?: Inventory
}

export class Imports extends AccountJobs<ImportRecord> {
  constructor(deps: AccountJobDeps) {
    super(deps, [IMPORTS])
  }

  /** Registers an import for the job runner. `arnOf` builds its ARN from its id. */
  create(table: TableRecord, request: ImportRequest, arnOf: (id: string) => string): Promise<ImportRecord> {
    return this.add(IMPORTS, table.name, (id, key) => ({
      importArn: arnOf(id),
      request,
      counts: { bytes: 0, processed: 0, imported: 0, errors: 0 },
      table: { ...table, filling: { kind: 'import', key } },
    }))
  }
}
