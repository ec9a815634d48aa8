/** The state of one reconciliation of a StreamTrigger. */
import type { TriggerRecord } from '../../../server/services/triggers/records.ts'
import { isBusy, isMissing } from '../../dataplane/api.ts'
import type { StreamTrigger } from '../../resources/stream-trigger.ts'
import { rivalOf } from '../../specs/triggers.ts'
import type { Context } from '../context.ts'

export type TriggerWork = {
  trigger: StreamTrigger
  /** Its mapping, if there is one. */
  mapping: TriggerRecord | undefined
}

/** Whether the table belongs to the trigger's namespace. Other namespaces must not receive its items. */
export function hasTable({ metadata, spec }: StreamTrigger, { records }: Context): boolean {
  const claim = records.claim(records.qualify({ metadata }, spec.tableName))
  return claim !== undefined && !('retained' in claim) && claim.namespace === metadata.namespace
}

/** Finds the trigger's mapping, or an unowned one such as a crash right after creation leaves behind. */
export function mappingOf(trigger: StreamTrigger, context: Context): TriggerRecord | undefined {
  const { records, mappings, caches } = context
  const { tableName: table, target: functionName } = trigger.spec
  const account = records.accountOf(trigger)
  const own = trigger.status?.uuid === undefined ? undefined : mappings.find(trigger.status.uuid, account)
  if (own?.table === table) return own
  const label = records.table(records.qualify(trigger, table))?.latestStreamLabel
  if (label === undefined || !hasTable(trigger, context)) return undefined
  const found = mappings.of({ table, label, functionName }, account)
  return found && !rivalOf(trigger, caches.triggers.list(trigger.metadata.namespace), found.id) ? found : undefined
}

/** Starts the deletion of a mapping. Errors: ApiError. */
export async function removeMapping({ id }: TriggerRecord, { api }: Context): Promise<void> {
  try {
    await api.mapping('DELETE', id)
  } catch (error) {
    if (!isBusy(error) && !isMissing(error)) throw error
  }
}
