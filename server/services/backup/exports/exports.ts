/** Reads and creates export records on behalf of requests. */

import { type AccountJobDeps, AccountJobs, type RequestedJob } from '../../../cluster/jobs/account-jobs.ts'
import type { Filling } from '../../../data/model/table.ts'
import { EXPORTS, FILTERED_EXPORTS } from '../../../ports/metadata/keys.ts'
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

export type ExportRecord = RequestedJob<ExportRequest> & {
  tableName: string
  tableArn: string
  exportArn: string
  archive: Pick<Extract<Filling, { kind: 'archive' }>, 'tableId' | 'archive'>
  /** The items that the running attempt has written so far. */
  written?: number
  /** The result is set when the status is COMPLETED. */
  result?: { manifest: string; items: number; bytes: number }
}

/** Exports with a filter are stored under a root of their own. */
export const EXPORT_ROOTS = [EXPORTS, FILTERED_EXPORTS]

export class Exports extends AccountJobs<ExportRecord> {
  constructor(deps: AccountJobDeps) {
    super(deps, EXPORT_ROOTS)
  }

  /** Registers an export for the job runner. `arnOf` builds its ARN from its id. */
  create(
    about: Pick<ExportRecord, 'tableName' | 'tableArn' | 'archive' | 'request'>,
    arnOf: (id: string) => string,
  ): Promise<ExportRecord> {
    const { filter } = about.request
    return this.add(filter ? FILTERED_EXPORTS : EXPORTS, about.tableName, id => ({ exportArn: arnOf(id), ...about }))
  }
}

/** The names of all objects that an export writes start with this text. */
export function exportsFolder(prefix: string | undefined): string {
  return `${prefix ? `${prefix.replace(/\/$/, '')}/` : ''}AWSDynamoDB/`
}
