import { isDeepStrictEqual } from 'node:util'
import { streamArn } from '../../../data/model/arn.ts'
import { isGlobal } from '../../../data/model/replication-group.ts'
import { operation, type Permissions } from '../../../gateway/operation.ts'
import { required, structure, timestamp } from '../../../gateway/shape/shape.ts'
import { describe } from '../../dynamodb/tables/describe.ts'
import { SECOND } from '../../dynamodb/tables/limits.ts'
import type { BackupCall } from '../services.ts'
import { backupArn } from './backup.ts'
import { finalBackup, lookUpFinalBackup } from './final-backup.ts'
import { readHistory, restoreTo } from './permissions.ts'
import { deletedAt } from './restore-point.ts'
import { defineRestored } from './restored.ts'
import { checkTarget, restoreInto } from './target.ts'
import { settingPermissions, withSettingsOf } from './undeleted.ts'

type Input = { BackupArn: string; RestoreDateTime?: number }

/**
 * Restores a deleted table under its name and with its settings. DynamoDB has no such operation. A repeated request
 * describes the table that the first one has created.
 */
export const undeleteTable = operation({
  name: 'UndeleteTable',
  kind: 'table',
  input: structure({ BackupArn: required(backupArn), RestoreDateTime: timestamp() }),
  permissions: { lookUp },
  async handle({ BackupArn, RestoreDateTime }, call: BackupCall) {
    const record = await finalBackup(BackupArn, call)
    const { table: deleted } = record
    const { name, stream, latestStreamLabel } = deleted
    const time = RestoreDateTime === undefined ? undefined : Math.round(RestoreDateTime * SECOND)
    const undeleted = { backup: record.id, ...(time !== undefined && { time }) }
    const former = {
      FormerStreamArn: stream && streamArn(call, name, latestStreamLabel!),
      WasGlobalTable: isGlobal(deleted),
    }
    const present = await call.database.tables.latest(name)
    if (present && present.status !== 'DELETING' && isDeepStrictEqual(present.undeleted, undeleted))
      return { TableDescription: describe(present, call), ...former }
    checkTarget(call, name)
    const { filling } = await deletedAt(record, time, call)
    const table = withSettingsOf(deleted, defineRestored(name, deleted, {}, filling, call), call)
    return { ...(await restoreInto(call, { ...table, undeleted }, deleted)), ...former }
  },
})

async function lookUp({ BackupArn, RestoreDateTime }: Input, call: BackupCall): Promise<Permissions<unknown>> {
  const backup = await lookUpFinalBackup(BackupArn, call)
  return (_, resources) => [
    { action: 'dynamodb:RestoreTableFromBackup', resource: resources.plain(BackupArn) },
    ...(RestoreDateTime === undefined ? [] : [readHistory(BackupArn, backup, resources)]),
    ...(backup ? [...restoreTo(backup.table.name, resources), ...settingPermissions(backup.table, resources)] : []),
  ]
}
