/** Reconciles a TableRestore: starts its revert at most once, follows it, and cancels it if the resource is deleted. */

import { ApiError } from '../dataplane/api.ts'
import { describeRevert, findRevert, isFinalRefusal } from '../dataplane/reverts.ts'
import {
  hasEnded,
  type RevertOperation,
  TABLE_RESTORES,
  type TableRestore,
  type TableRestoreStatus,
} from '../resources/table-restore.ts'
import { MAX_SKEW_MS } from '../specs/clock-skew.ts'
import { type Finding, readiness, timeOf } from '../specs/conditions.ts'
import { clientTokenOf, failed, readyOf, refused, revertRequest, statusOf } from '../specs/table-restore.ts'
import { holdsName, tableKeyOf } from './claims.ts'
import type { Context } from './context.ts'
import { hold, isHeld, release } from './finalizer.ts'
import { writeStatus } from './write-status.ts'

const RUNNING_REQUEUE_MS = 2000
const WAITING_REQUEUE_MS = 5000

/** `fields` change the present status. `obstacle` replaces the Ready condition that the phase would have. */
type Step = { fields?: TableRestoreStatus; obstacle?: Finding; isFault?: boolean }

/** Returns the requeue delay in milliseconds. Errors: KubeError. */
export async function reconcileRestore(key: string, context: Context): Promise<number | undefined> {
  const { caches, client, record } = context
  const found = caches.restores.get(key)
  if (!found || (isDeleted(found) && !isHeld(found))) return undefined
  if (hasEnded(found.status)) {
    // Nothing is left to cancel, so the resource can now be deleted without the operator.
    if (isHeld(found)) await release(TABLE_RESTORES, found, client)
    else await report(found, {}, context)
    return undefined
  }
  const restore = await hold(TABLE_RESTORES, found, caches.restores, client)
  const step = await advance(restore, context).catch(error => {
    if (!(error instanceof ApiError)) throw error
    return waiting(error.code === 'NoAnswer' ? 'NoAnswer' : 'Waiting', error.message)
  })
  const ready = await report(restore, step, context)
  if (!hasEnded(step.fields)) return step.obstacle ? WAITING_REQUEUE_MS : RUNNING_REQUEUE_MS
  record(restore, ready.status ? 'Normal' : 'Warning', ready.reason, ready.message)
  return 0
}

/** Writes the status, and returns its Ready condition. */
async function report(restore: TableRestore, { fields, obstacle, isFault }: Step, context: Context): Promise<Finding> {
  const status: TableRestoreStatus = { phase: 'Pending', ...restore.status, ...fields }
  const ready = obstacle ?? readyOf(restore, status)
  const findings = readiness(ready, isFault || hasEnded(status))
  await writeStatus(TABLE_RESTORES, restore, context.caches.restores, { fields: status, findings }, context)
  return ready
}

/** Errors: ApiError, after which the step is repeated. */
async function advance(restore: TableRestore, context: Context): Promise<Step> {
  const { api, clock } = context
  const { status = {}, spec } = restore
  const { bulkOperationArn: arn } = status
  const token = clientTokenOf(restore)
  // Without an ARN, the revert may still have been started, before a crash or for an earlier resource.
  const operation = await (arn
    ? describeRevert(api, arn, token)
    : findRevert(api, token, Date.parse(spec.revert.from) - MAX_SKEW_MS))
  if (operation) {
    if (isDeleted(restore) && operation.BulkOperationStatus === 'IN_PROGRESS')
      await api.call('CancelBulkOperation', { BulkOperationArn: operation.BulkOperationArn })
    return { fields: statusOf(operation, status, clock.now()) }
  }
  if (arn) {
    const message = `Tavola no longer knows the revert ${arn}, which may have written items. It is not started again.`
    return { fields: { ...failed('OperationUnknown', message), progress: undefined } }
  }
  return isDeleted(restore) ? { fields: { phase: 'Cancelled' } } : start(restore, context)
}

async function start(restore: TableRestore, context: Context): Promise<Step> {
  const { api, caches, records, clockCheck } = context
  const { metadata, spec, status } = restore
  const { now, skew } = clockCheck.read()
  if (skew) return { obstacle: skew, isFault: true }
  const refusal = refused(restore, now)
  if (refusal) return { fields: refusal }
  if (Date.parse(spec.revert.to) > now) return waiting('Waiting', 'The period has not ended yet.')

  // Only a Table that owns its table counts, so that no namespace can revert the table of another.
  const resource = caches.tables.get(`${metadata.namespace}/${spec.table}`)
  if (!resource || !holdsName(resource, records))
    return waiting('NoTable', `The namespace ${metadata.namespace} has no table ${spec.table}.`)
  const table = records.table(tableKeyOf(resource, records))
  if (!table || table.id !== resource.status?.tableId || ['CREATING', 'DELETING'].includes(table.status))
    return waiting('Waiting', `The table ${spec.table} is not ready.`)
  if (table.createdAt > Date.parse(spec.revert.from) || (status?.tableId ?? table.id) !== table.id) {
    const message = `The table ${table.name}, created at ${timeOf(table.createdAt)}, is not the one that had this name at revert.from. Nothing was changed.`
    return { fields: failed('TableReplaced', message) }
  }

  try {
    const answer = await api.call('StartBulkRevertItems', revertRequest(restore, table.name))
    const operation: RevertOperation = answer.BulkOperationDescription
    context.record(restore, 'Normal', 'Started', `The revert of ${table.name} is ${operation.BulkOperationArn}.`)
    return { fields: statusOf(operation, {}, now) }
  } catch (error) {
    if (!(error instanceof ApiError) || error.code === 'NoAnswer') throw error
    if (isFinalRefusal(error)) return { fields: failed('Refused', `${error.code}: ${error.message}`) }
    return { ...waiting('Waiting', `${error.code}: ${error.message}`), fields: { tableId: table.id } }
  }
}

function waiting(reason: string, message: string): Step {
  return { obstacle: { status: false, reason, message } }
}

function isDeleted({ metadata }: TableRestore): boolean {
  return metadata.deletionTimestamp !== undefined
}
