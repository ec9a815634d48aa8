/** Creates or restores a missing table, unless it was deleted through the API. */

import { type ApiError, isBusy, isInvalid } from '../../dataplane/api.ts'
import { isFromApi, TABLES } from '../../resources/table.ts'
import { timeOf } from '../../specs/conditions.ts'
import { createCall, restoreCall } from '../../specs/requests.ts'
import { desiredSettings } from '../../specs/settings.ts'
import type { Context, Pause } from '../context.ts'
import { findTable, type ReconcileState, type TableStep } from './reconcile-state.ts'
import { checkSource, sourceArn } from './restore-source.ts'

const REQUEUE_MS = 1000
const SLOW_REQUEUE_MS = 30_000

export const create: TableStep = async (work, context) => {
  const { record, table, name } = work
  if (record?.status === 'DELETING')
    return { reason: 'Deleting', message: 'The table is being deleted.', requeueMs: SLOW_REQUEUE_MS }
  if (record) return undefined
  if (work.tableId !== undefined) return deleted(work, context)
  const { spec } = table
  const { normal } = desiredSettings(spec)
  const arn = await sourceArn(table, context)
  if (typeof arn === 'object') return arn
  const call = spec.restoreFrom ? restoreCall(table, normal, spec.restoreFrom, arn) : createCall(table, normal)
  try {
    await checkSource(table, arn, context)
    await context.api.call(call.operation, call.input)
  } catch (error) {
    if (isBusy(error) && (error as Error).message.includes('tavola recover'))
      return { reason: 'RecoveryPending', message: (error as Error).message, requeueMs: SLOW_REQUEUE_MS, isFault: true }
    // Another client created the table first, or the response to an earlier call was lost.
    if (isBusy(error) || (error as ApiError).code === 'TableAlreadyExistsException')
      return { reason: 'Creating', message: (error as Error).message, requeueMs: REQUEUE_MS }
    if (!isInvalid(error)) throw error
    context.record(table, 'Warning', 'CreateFailed', (error as Error).message)
    return { reason: 'CreateFailed', message: (error as Error).message, requeueMs: SLOW_REQUEUE_MS, isFault: true }
  }
  context.record(table, 'Normal', 'Created', `${call.operation} created the table ${name}.`)
  findTable(work, context)
  if (work.record?.status === 'ACTIVE') return undefined
  return { reason: 'Creating', message: 'The table is being created.', requeueMs: REQUEUE_MS }
}

/** Waits for the creation to finish before settings are changed. */
export const awaitActive: TableStep = async ({ record }) => {
  if (record?.status !== 'CREATING') return undefined
  return { reason: 'Creating', message: 'The table is being created.', requeueMs: REQUEUE_MS }
}

async function deleted(work: ReconcileState, context: Context): Promise<Pause> {
  const { table, name } = work
  const { client, record } = context
  if (isFromApi(table)) {
    await client.delete(TABLES, table)
    return { reason: 'DeletedThroughApi', message: `The table ${name} was deleted through the API.` }
  }
  const again = table.spec.restoreFrom ? 'repeats the old restoreFrom' : 'creates an empty table'
  const message = `The table ${name} was deleted through the API. ${await wayBack(work, context)} A change of the spec ${again}.`
  record(table, 'Warning', 'DeletedThroughApi', message)
  return { reason: 'DeletedThroughApi', message, requeueMs: SLOW_REQUEUE_MS, isFault: true }
}

/** Names the newest backup of the deleted table, which is its final backup if it has one. */
async function wayBack({ table, key, tableId }: ReconcileState, { records }: Context): Promise<string> {
  const backup = (await records.backupsOf(key)).findLast(
    each => each.table.id === tableId && each.status === 'AVAILABLE',
  )
  if (!backup) return 'It has no backup. Delete this resource if the table is no longer needed.'
  const found =
    backup.type === 'SYSTEM'
      ? `Its final backup is kept until ${timeOf(backup.expiresAt!)}.`
      : `It has no final backup, and its newest backup is from ${timeOf(backup.createdAt)}.`
  const arn = `${records.tableArn(key)}/backup/${backup.id}`
  return `${found} To restore it, delete the resource ${table.metadata.name}, and create it again with spec.restoreFrom.backup.arn: ${arn}.`
}
