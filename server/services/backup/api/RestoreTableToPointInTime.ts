import { parseArn } from '../../../data/model/arn.ts'
import { invalidParameter, validation } from '../../../data/model/errors.ts'
import { operation, type Permissions } from '../../../gateway/operation.ts'
import { bareTableName } from '../../../gateway/shape/common.ts'
import { boolean, required, string, structure, timestamp } from '../../../gateway/shape/shape.ts'
import { findForBackup } from '../../dynamodb/tables/find.ts'
import { SECOND } from '../../dynamodb/tables/limits.ts'
import type { BackupCall } from '../services.ts'
import { finalBackup, lookUpFinalBackup, namesBackup } from './final-backup.ts'
import { readHistory, restoreTo } from './permissions.ts'
import { deletedAt, liveAt } from './restore-point.ts'
import { defineRestored, overrides, refuseWarmThroughput } from './restored.ts'
import { lookUpShared, sharedSource } from './shared-source.ts'
import { checkTarget, restoreInto } from './target.ts'

type Names = { SourceTableArn?: string; SourceTableName?: string; TargetTableName: string }
type RequestedTime = { RestoreDateTime?: number; UseLatestRestorableTime?: boolean }

/** `SourceTableArn` can also be the ARN of a deleted table's final backup. The response shows the status CREATING. */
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
  permissions: { lookUp },
  async handle({ SourceTableArn, SourceTableName, TargetTableName, ...request }, call: BackupCall) {
    checkSource(SourceTableArn, SourceTableName)
    const shared = await sharedSource(call)
    if (!shared && SourceTableArn !== undefined && parseArn(SourceTableArn)!.account !== call.account)
      throw validation('This action is only supported by accounts that match the resource owner’s account.')
    checkRequestedTime(request)
    const time = request.RestoreDateTime === undefined ? undefined : Math.round(request.RestoreDateTime * SECOND)
    const given = (SourceTableArn ?? SourceTableName)!
    const { table, filling } = namesBackup(given)
      ? await deletedAt(await finalBackup(given, call), time, call)
      : await liveAt(shared?.table ?? findForBackup(call, given), time, call)
    checkTarget(call, TargetTableName)
    refuseWarmThroughput(request, 'RestoreTableToPointInTime')
    return restoreInto(call, defineRestored(TargetTableName, table, request, filling, call), table)
  },
})

async function lookUp(input: Names, call: BackupCall): Promise<Permissions<unknown>> {
  const { SourceTableArn: arn, SourceTableName, TargetTableName } = input
  const ofShared = await lookUpShared(arn, 'table', call)
  const isDeleted = !ofShared && arn !== undefined && namesBackup(arn)
  const backup = isDeleted ? await lookUpFinalBackup(arn, call) : undefined
  return (_, resources, action) => {
    const source = isDeleted
      ? [
          { action: 'dynamodb:RestoreTableFromBackup', resource: resources.plain(arn) },
          readHistory(arn, backup, resources),
        ]
      : (ofShared?.(action) ?? [{ action, resource: resources.table(arn ?? SourceTableName ?? '*') }])
    return [...source, ...restoreTo(TargetTableName, resources)]
  }
}

function checkSource(arn: string | undefined, name: string | undefined): void {
  if (arn === undefined && name === undefined)
    throw validation("The parameter 'TableName' is required but was not present in the request")
  if (arn === undefined) return
  if (name !== undefined) throw validation('Must provide exactly one of: sourceTableArn, sourceTableName')
  if (!parseArn(arn)) throw invalidParameter('sourceTableArn is not a valid ARN')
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
