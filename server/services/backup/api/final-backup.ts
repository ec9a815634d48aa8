/** Finds the final backup of a deleted table. Its record has the settings on which the request's permissions depend. */

import { parseArn } from '../../../data/model/arn.ts'
import { dynamo, validation } from '../../../data/model/errors.ts'
import type { Caller } from '../../../gateway/access/caller.ts'
import type { BackupRecord } from '../records.ts'
import type { BackupCall } from '../services.ts'
import { findBackup } from './backup.ts'

const BACKUP = /^table\/([\w.-]{3,255})\/backup\/([\w-]+)$/

/** The requests that were authorized without a record. A backup that has appeared since must not be used. */
const unchecked = new WeakSet<Caller>()

export function namesBackup(given: string): boolean {
  return BACKUP.test(parseArn(given)?.resource ?? '')
}

/** It runs before the request is authorized, so it reports nothing about the ARN. */
export async function lookUpFinalBackup(given: string, call: BackupCall): Promise<BackupRecord | undefined> {
  const arn = parseArn(given)
  const [, table, id] = BACKUP.exec(arn?.resource ?? '') ?? []
  const record =
    id !== undefined && arn!.account === call.account ? await call.backup.backups.find(table!, id) : undefined
  if (!record && call.caller) unchecked.add(call.caller)
  return record
}

/** Errors: ValidationException; BackupNotFoundException. */
export async function finalBackup(arn: string, call: BackupCall): Promise<BackupRecord> {
  const record = await findBackup(call, arn)
  if (call.caller && unchecked.has(call.caller)) throw dynamo('BackupNotFoundException', `Backup not found: ${arn}`)
  if (record.type !== 'SYSTEM')
    throw validation(`${arn} is not the final backup of a deleted table. Restore it with RestoreTableFromBackup.`)
  return record
}
