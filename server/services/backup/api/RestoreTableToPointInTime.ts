import { parseArn, tableArn } from '../../../data/model/arn.ts'
import { dynamo, invalidParameter, validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { operation } from '../../../gateway/operation.ts'
import { bareTableName } from '../../../gateway/shape/common.ts'
import { boolean, required, string, structure, timestamp } from '../../../gateway/shape/shape.ts'
import { findForBackup } from '../../dynamodb/tables/find.ts'
import { SECOND } from '../../dynamodb/tables/limits.ts'
import { gapWithin } from '../archives/gaps.ts'
import type { BackupCall } from '../services.ts'
import { checkRecovery } from './continuous.ts'
import { restoreFrom } from './permissions.ts'
import { defineRestored, overrides } from './restored.ts'
import { checkTarget, restoreInto } from './target.ts'

type RequestedTime = { RestoreDateTime?: number; UseLatestRestorableTime?: boolean }

/** The response shows the table in status CREATING. */
export const restoreTableToPointInTime = operation({
  name: 'RestoreTableToPointInTime',
  kind: 'table',
  input: structure({
    SourceTableArn: string({ min: 1, max: 1024 }),
    SourceTableName: bareTableName,
    TargetTableName: required(bareTableName),
    UseLatestRestorableTime: boolean(),
    RestoreDateTime: timestamp(),
    ...overrides,
  }),
  permissions: restoreFrom((input: { SourceTableArn?: string; SourceTableName?: string }, resources) =>
    resources.table(input.SourceTableArn ?? input.SourceTableName ?? '*'),
  ),
  async handle({ SourceTableArn, SourceTableName, TargetTableName, ...request }, call: BackupCall) {
    checkSource(SourceTableArn, SourceTableName, call)
    checkRequestedTime(request)
    const source = findForBackup(call, (SourceTableArn ?? SourceTableName)!)
    checkRecovery(source)
    await call.backup.backups.requireStore()
    const requested = request.RestoreDateTime && Math.round(request.RestoreDateTime * SECOND)
    const earlier = requested ? await call.backup.archives.earlierAt(source, requested) : undefined
    const time = earlier ? requested! : await restoreTime(source, request, call)
    checkTarget(call, TargetTableName)
    const archive = earlier ?? source.pointInTimeRecovery!.id
    const filling = {
      kind: 'archive' as const,
      tableId: source.id,
      archive,
      tableArn: tableArn(call, source.name),
      time,
    }
    return restoreInto(call, defineRestored(TargetTableName, source, request, filling, call), source)
  },
})

function checkSource(arn: string | undefined, name: string | undefined, call: BackupCall): void {
  if (arn === undefined && name === undefined)
    throw validation("The parameter 'TableName' is required but was not present in the request")
  if (arn === undefined) return
  if (name !== undefined) throw validation('Must provide exactly one of: sourceTableArn, sourceTableName')
  const account = parseArn(arn)?.account
  if (account === undefined) throw invalidParameter('sourceTableArn is not a valid ARN')
  if (account !== call.account)
    throw validation('This action is only supported by accounts that match the resource owner’s account.')
}

function checkRequestedTime({ RestoreDateTime, UseLatestRestorableTime }: RequestedTime): void {
  if (RestoreDateTime !== undefined && UseLatestRestorableTime) {
    throw validation(
      'Invalid Request: Both RestoreDateTime and UseLatestRestorableTime cannot be set for point-in-time restore request.',
    )
  }
  if (RestoreDateTime === undefined && !UseLatestRestorableTime) {
    throw validation(
      'Invalid Request: Either one of RestoreDateTime or UseLatestRestorableTime must be specified, but not both',
    )
  }
}

/** Returns the time to restore in epoch milliseconds. Errors: InvalidRestoreTimeException. */
async function restoreTime(source: TableRecord, { RestoreDateTime }: RequestedTime, call: BackupCall): Promise<number> {
  const now = call.database.now()
  const time = RestoreDateTime === undefined ? now : Math.round(RestoreDateTime * SECOND)
  const window = await call.backup.archives.windowUpTo(source, time)
  if (!window) throw dynamo('InvalidRestoreTimeException', `Nothing of table '${source.name}' can be restored yet`)
  if (RestoreDateTime === undefined) return window.latest
  const gap = gapWithin(window, time)
  if (gap) throw dynamo('InvalidRestoreTimeException', gap)
  if (time >= window.earliest && time <= window.latest) return time
  const [iso, earliest, latest] = [time, window.earliest, window.latest].map(value => new Date(value).toISOString())
  throw dynamo(
    'InvalidRestoreTimeException',
    `RestoreDateTime '${iso}' must be within EarliestRestorableDateTime '${earliest}' and LatestRestorableDateTime '${latest}' for table '${source.name}'`,
  )
}
