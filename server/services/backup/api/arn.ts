/** The ARN of a backup, export or import consists of the table's ARN, the kind, and an id that starts with the time. */

import { checkAccount, parseArn, tableArn } from '../../../data/model/arn.ts'
import { dynamo, validation } from '../../../data/model/errors.ts'
import type { BackupCall } from '../services.ts'

export type JobKind = 'backup' | 'export' | 'import'
type Place = Pick<BackupCall, 'region' | 'account'>

const LABELS = { backup: 'Backup', export: 'Export', import: 'Import' } as const

/** Returns an ARN such as `arn:aws:dynamodb:us-east-1:123456789012:table/T/backup/01700000000000-1a2b3c4d`. */
export function jobArn(place: Place, table: string, kind: JobKind, id: string): string {
  return `${tableArn(place, table)}/${kind}/${id}`
}

/**
 * Errors: ValidationException for a malformed ARN; AccessDeniedException for another account's; the kind's
 * NotFoundException for another region's.
 */
export function parseJobArn(place: Place, kind: JobKind, text: string): { table: string; id: string } {
  const arn = parseArn(text)
  if (arn) checkAccount(place, arn)
  const parts = arn && /^table\/([a-zA-Z0-9_.-]{3,255})\/([a-z]+)\/(\d{13,14}-[0-9a-f]{8})$/.exec(arn.resource)
  if (!arn || !parts || parts[2] !== kind) throw validation(`Invalid ${LABELS[kind]} ARN`)
  if (arn.region !== place.region)
    throw dynamo(`${LABELS[kind]}NotFoundException`, `${LABELS[kind]} not found: ${text}`)
  return { table: parts[1]!, id: parts[3]! }
}
