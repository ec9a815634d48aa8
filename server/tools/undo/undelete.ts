/** Brings a deleted table back. One request does all of it, so an interrupted command only has to wait again. */
import { poll } from '../../base/async/retry.ts'
import { keepAliveClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { BACKOFF, type Endpoint, hasCode } from '../transfer/endpoint.ts'
import type { TableDescription } from '../transfer/table-definition.ts'
import { findTable } from '../transfer/tables.ts'
import { type Undeleted, whatIsLeft } from './after-undelete.ts'
import { parsePastTime, showTime } from './times.ts'

/** `time` is as the user typed it, and `backup` is an ARN. */
export type UndeleteOptions = { table: string; time?: string; backup?: string }

type FinalBackup = { BackupArn: string; BackupCreationDateTime: number }
type Say = (line: string) => void

/** Another API server may not know a new table at once. */
const MISSING_ATTEMPTS = 8

/** Resolves when the table serves. Errors: FatalError. */
export async function undelete(endpoint: Endpoint, options: UndeleteOptions, say: Say): Promise<void> {
  const { table: name } = options
  const time = options.time === undefined ? undefined : parsePastTime('--time', options.time, endpoint.now())
  const present = await afterDeletion(endpoint, name, say)
  const backup = choose(await finalBackups(endpoint, name), options, present !== undefined)
  const { BackupArn } = backup
  const input = { BackupArn, RestoreDateTime: time === undefined ? undefined : time / 1000 }
  const undeleted = await endpoint.call<Undeleted>('UndeleteTable', input).catch(error => {
    throw explained(error, name, BackupArn)
  })
  const state = time === undefined ? `its last items, of ${timeOf(backup)}` : `its items of ${showTime(time)}`
  say(`Restoring ${name} with ${state}. The restore continues if you stop this command.`)
  const table = await untilRestored(endpoint, undeleted.TableDescription)
  say(`The table ${name} is back with its settings.`)
  for (const line of await whatIsLeft(endpoint, table, undeleted)) say(line)
}

/** A table keeps its name until its final backup is taken. Returns the table that has the name afterwards. */
async function afterDeletion(endpoint: Endpoint, name: string, say: Say): Promise<TableDescription | undefined> {
  let table = await findTable(endpoint, name)
  if (table?.TableStatus !== 'DELETING') return table
  say(`Waiting until the deletion of ${name} is complete.`)
  await poll(keepAliveClock, BACKOFF, async () => {
    table = await findTable(endpoint, name)
    return table?.TableStatus !== 'DELETING'
  })
  return table
}

async function finalBackups(endpoint: Endpoint, TableName: string): Promise<FinalBackup[]> {
  const backups: FinalBackup[] = []
  let page: { BackupSummaries?: FinalBackup[]; LastEvaluatedBackupArn?: string } = {}
  do {
    const input = { TableName, BackupType: 'SYSTEM', ExclusiveStartBackupArn: page.LastEvaluatedBackupArn }
    page = await endpoint.call('ListBackups', input)
    backups.push(...(page.BackupSummaries ?? []))
  } while (page.LastEvaluatedBackupArn)
  return backups
}

function choose(backups: FinalBackup[], { table, backup }: UndeleteOptions, exists: boolean): FinalBackup {
  if (backups.length === 0 && exists)
    throw new FatalError(`The table ${table} exists, and no deleted table of that name has a final backup.`)
  if (backups.length === 0)
    throw new FatalError(
      `There is no final backup of a table ${table} in this account. A deleted table has one for 35 days if ` +
        `point-in-time recovery was enabled. Look for other backups with: aws dynamodb list-backups --table-name ${table}`,
    )
  const chosen = backups.filter(({ BackupArn }) => backup === undefined || BackupArn === backup)
  if (chosen.length === 1) return chosen[0]!
  const problem =
    backup === undefined
      ? `${backups.length} deleted tables had the name ${table}.`
      : `${backup} is not a final backup of ${table}.`
  const choices = backups.map(each => `  --backup ${each.BackupArn}   (last items of ${timeOf(each)})`)
  throw new FatalError([`${problem} Choose one with:`, ...choices].join('\n'))
}

function explained(error: unknown, name: string, arn: string): unknown {
  if (hasCode(error, 'TableAlreadyExistsException', 'TableInUseException'))
    return new FatalError(
      `The name ${name} is taken, so nothing was changed. If you have interrupted this command, repeat it with the ` +
        'time that it printed. Otherwise delete that table first, or restore the deleted one under another name:\n' +
        `  aws dynamodb restore-table-from-backup --target-table-name ${name}-restored --backup-arn ${arn}`,
    )
  if (hasCode(error, 'InvalidRestoreTimeException'))
    return new FatalError(`${error.reason}. Without --time, the table returns with its last items.`)
  if (hasCode(error, 'UnknownOperationException'))
    return new FatalError('The server cannot undelete tables. That needs Tavola 0.8 or later on all API servers.')
  return error
}

async function untilRestored(endpoint: Endpoint, { TableName, TableId }: TableDescription): Promise<TableDescription> {
  let misses = 0
  return (await poll(keepAliveClock, BACKOFF, async () => {
    const table = await findTable(endpoint, TableName).catch(error => {
      if (!hasCode(error, 'AccessDeniedException')) throw error
      throw new FatalError(`${TableName} is being restored, but this key may not follow its status: ${error.reason}`)
    })
    if (table && table.TableId === TableId && table.TableStatus !== 'DELETING')
      return table.TableStatus === 'CREATING' ? undefined : table
    if (++misses < MISSING_ATTEMPTS) return undefined
    throw new FatalError(
      `The restore of ${TableName} has failed, and \`tavola status\` says why. Its final backup is kept.`,
    )
  }))!
}

function timeOf({ BackupCreationDateTime }: FinalBackup): string {
  return showTime(Math.round(BackupCreationDateTime * 1000))
}
