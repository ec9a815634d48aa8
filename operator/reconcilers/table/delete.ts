/** Applies the deletion policy of a Table to its table and pods. */

import { isBusy, isInvalid, isMissing } from '../../dataplane/api.ts'
import type { Claim } from '../../dataplane/records.ts'
import { isGone, isNotFound } from '../../kube/errors.ts'
import { FINALIZER } from '../../resources/table.ts'
import { holdsName } from '../claims.ts'
import type { Context, Pause } from '../context.ts'
import { deregisterTargets } from '../scaling/capacity.ts'
import { leave, placesOf } from './former-pools.ts'
import { recordOwner } from './ownership.ts'
import { findTable, patchTable, type ReconcileState, type TableStep } from './reconcile-state.ts'
import { removeAllRegions } from './regions.ts'

const REQUEUE_MS = 1000
const SLOW_REQUEUE_MS = 30_000

/** Removes the finalizer when the cleanup is complete, and pauses until then. */
export const finalize: TableStep = async (work, context) => {
  if (!work.table.metadata.finalizers?.includes(FINALIZER)) return undefined
  if (holdsName(work.table, context.records)) {
    const pause = await cleanUp(work, context)
    if (pause) return pause
  }
  const finalizers = work.table.metadata.finalizers.filter(finalizer => finalizer !== FINALIZER)
  try {
    await patchTable(work, context, { metadata: { finalizers } })
  } catch (error) {
    if (!isNotFound(error) && !isGone(error)) throw error
  }
  return undefined
}

async function cleanUp(work: ReconcileState, context: Context): Promise<Pause | undefined> {
  const { records } = context
  const { table, name, key } = work
  findTable(work, context)
  const places = placesOf(table, records.claim(key)!, context)
  if (!work.record) return forget(key, places, context)
  const pause = await recordOwner(work, context)
  if (pause) return pause
  if (work.record.status === 'DELETING' || table.spec.deletionPolicy !== 'Retain') return deleteTable(work, context)
  context.record(
    table,
    'Normal',
    'Retained',
    `The table ${name} is kept with its pods and volumes. Create a Table with this tableName to adopt it.`,
  )
  return claimed(await records.setClaim(key, { retained: true, tableId: work.record.id, ...places }))
}

/** Cleans up after a deleted table: first its placement, then unused pods, then the claim on its name. */
export async function forget(
  name: string,
  { resource, former = [] }: Pick<Claim, 'resource' | 'former'>,
  context: Context,
): Promise<Pause | undefined> {
  const { records } = context
  await deregisterTargets(name, context)
  if (!(await records.setPlacement(name, undefined))) return claimed(false)
  const claim = records.claim(name)
  const pause = await leave([...former, ...(resource ? [resource] : [])], context)
  // A resource may have asked for the name meanwhile.
  if (pause || records.claim(name) !== claim) return pause
  return claimed(await records.setClaim(name, undefined))
}

async function deleteTable(work: ReconcileState, context: Context): Promise<Pause> {
  const { table, name, record } = work
  const { api } = context
  const gone: Pause = { reason: 'Deleting', message: 'The table is being deleted.', requeueMs: REQUEUE_MS }
  if (record!.status === 'DELETING') return gone
  try {
    if (record!.deletionProtection) {
      // Only an explicit `false` in the spec turns protection off.
      if (table.spec.deletionProtectionEnabled !== false) return protectedPause(name)
      await api.call('UpdateTable', { TableName: name, DeletionProtectionEnabled: false })
    }
    const pause = await removeAllRegions(work, context)
    if (pause) return pause
    await api.call('DeleteTable', { TableName: name })
    context.record(table, 'Normal', 'Deleting', `Deleting the table ${name}.`)
    return gone
  } catch (error) {
    if (isMissing(error) || isBusy(error)) return gone
    if (!isInvalid(error)) throw error
    return { reason: 'DeleteFailed', message: (error as Error).message, requeueMs: SLOW_REQUEUE_MS, isFault: true }
  }
}

function protectedPause(name: string): Pause {
  return {
    reason: 'DeletionProtected',
    message: `The table ${name} is protected from deletion: set spec.deletionProtectionEnabled to false to delete it, or spec.deletionPolicy to Retain to keep it.`,
    requeueMs: SLOW_REQUEUE_MS,
    isFault: true,
  }
}

function claimed(done: boolean): Pause | undefined {
  return done ? undefined : { reason: 'Deleting', message: 'The name is being released.', requeueMs: 100 }
}
