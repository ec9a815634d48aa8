import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { boolean, integer, required, structure } from '../../../gateway/shape/shape.ts'
import { findForBackup } from '../../dynamodb/tables/find.ts'
import type { BackupCall } from '../services.ts'
import { checkBackable, describeContinuous } from './continuous.ts'

const MAX_DAYS = 35

export const updateContinuousBackups = operation({
  name: 'UpdateContinuousBackups',
  kind: 'table',
  input: structure({
    TableName: required(tableName, MISSING_TABLE_NAME),
    PointInTimeRecoverySpecification: required(
      structure(
        {
          PointInTimeRecoveryEnabled: required(boolean()),
          RecoveryPeriodInDays: integer({ min: 1, max: MAX_DAYS }),
        },
        { name: 'PointInTimeRecoverySpecification' },
      ),
    ),
  }),
  permissions: on(namedTable),
  async handle({ TableName, PointInTimeRecoverySpecification }, call: BackupCall) {
    const { PointInTimeRecoveryEnabled: enabled, RecoveryPeriodInDays: days } = PointInTimeRecoverySpecification
    if (!enabled && days !== undefined) {
      throw validation('Invalid Request: Cannot specify RecoveryPeriodInDays when disabling point-in-time recovery.')
    }
    const { name } = findForBackup(call, TableName)
    if (enabled) await call.backup.backups.requireStore()
    const changed = await call.database.tables.change(name, ({ pointInTimeRecovery: before, ...current }, now) => {
      checkBackable(current)
      if (!enabled) return current
      // Disabling discards the history, so enabling again starts a new archive.
      const archive = before ?? { id: call.database.uuid(), since: now }
      return { ...current, pointInTimeRecovery: { ...archive, days: days ?? MAX_DAYS } }
    })
    return { ContinuousBackupsDescription: await describeContinuous(changed, call) }
  },
})
