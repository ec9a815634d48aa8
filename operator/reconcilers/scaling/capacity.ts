/** Applies `spec.autoScaling` of a Table, and reports scaling activities as its events. */

import { parseQualifiedName } from '../../../server/data/model/account.ts'
import { isGlobal } from '../../../server/data/model/replication-group.ts'
import { digestOf, type ScalingActivity, type TargetId } from '../../../server/services/autoscaling/records.ts'
import { isInvalid } from '../../dataplane/api.ts'
import type { CapacityScaling } from '../../resources/scaling.ts'
import { isManaged, scalingRequests } from '../../specs/capacity-scaling.ts'
import { holdsName, tablesNamed } from '../claims.ts'
import type { Context } from '../context.ts'
import type { ReconcileState, TableStep } from '../table/reconcile-state.ts'

const SLOW_REQUEUE_MS = 60_000

/** Targets that were registered through the API stay as they are, unless the spec names them. */
export const autoScaling: TableStep = async ({ table, key, record }, context) => {
  const { targets, api } = context
  const specs = table.spec.autoScaling ?? []
  await deregisterTargets(key, context, specs)
  const refusals: string[] = []
  for (const spec of specs) {
    const id = idOf(key, spec)
    const isShared = id.access === 'write' && isGlobal(record!)
    try {
      for (const [operation, input] of scalingRequests(id, targets.arnOf(id), spec, await targets.latest(id), isShared))
        await api.call(`AnyScaleFrontendService.${operation}`, input)
    } catch (error) {
      if (!isInvalid(error)) throw error
      refusals.push(`auto scaling of ${subjectOf(id)}: ${(error as Error).message}`)
    }
  }
  if (refusals.length === 0) return undefined
  const message = refusals.join(' ')
  context.record(table, 'Warning', 'Refused', message)
  return { reason: 'Refused', message, requeueMs: SLOW_REQUEUE_MS, isFault: true }
}

/** Deregisters the operator's targets of a table, except those in `kept`. Errors: MetadataUnavailable. */
export async function deregisterTargets(
  key: string,
  { targets }: Context,
  kept: CapacityScaling[] = [],
): Promise<void> {
  const digests = kept.map(spec => digestOf(idOf(key, spec)))
  for (const target of targets.of(key))
    if (isManaged(target) && !digests.includes(digestOf(target))) await targets.deregister(target)
}

/** Returns the capacities that auto scaling controls, however it was configured. */
export function scaledCapacities({ table, key }: ReconcileState, { targets }: Context): TargetId[] {
  return [...targets.of(key), ...(table.spec.autoScaling ?? []).map(spec => idOf(key, spec))]
}

/** The note includes the time, because the recorder drops repeated notes. An idle table at its minimum is no news. */
export function reportActivity(key: string, id: TargetId, activity: ScalingActivity, context: Context): void {
  const { status, message, cause, notScaled, at } = activity
  const table = tablesNamed(key, context).find(table => holdsName(table, context.records))
  if (!table || (notScaled && notScaled.MaxCapacity === undefined)) return
  const outcome = notScaled ? `The load needs more than the maximum of ${notScaled.MaxCapacity} units.` : message
  const note = `Auto scaling of ${subjectOf(id)} at ${new Date(at).toISOString()}: ${outcome} (${cause})`
  if (status === 'Successful') context.record(table, 'Normal', 'CapacityScaled', note)
  else context.record(table, 'Warning', 'CapacityNotScaled', note)
}

function idOf(key: string, { dimension, indexName }: CapacityScaling): TargetId {
  const { account, name } = parseQualifiedName(key)
  return { account, table: name, index: indexName, access: dimension === 'Read' ? 'read' : 'write' }
}

function subjectOf({ access, index }: TargetId): string {
  return index === undefined ? `${access}s` : `${access}s of index ${index}`
}
