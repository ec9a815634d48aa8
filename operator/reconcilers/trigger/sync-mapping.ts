/** Creates and updates a trigger's mapping, and replaces it when the table gets a new stream. */
import type { Signing, TriggerRecord } from '../../../server/services/triggers/records.ts'
import { isBusy, isInvalid } from '../../dataplane/api.ts'
import { KubeError } from '../../kube/errors.ts'
import { SECRETS } from '../../kube/kinds.ts'
import {
  type DesiredTrigger,
  desiredTrigger,
  mappingInput,
  matchesSpec,
  rivalOf,
  signingOf,
} from '../../specs/triggers.ts'
import type { Context, Pause } from '../context.ts'
import { hasTable, removeMapping, type TriggerWork } from './reconcile-state.ts'

const REQUEUE_MS = 1000
const SLOW_REQUEUE_MS = 10_000

/** Errors: ApiError; KubeError; MetadataUnavailable. */
export async function syncMapping(work: TriggerWork, context: Context): Promise<Pause | undefined> {
  const { trigger } = work
  const { tableName, signing } = trigger.spec
  if (!hasTable(trigger, context)) return noTable(work)
  const signature = signing && (await secretOf(work, signing.secretRef.name, context))
  if (signature && 'reason' in signature) return signature
  const desired = desiredTrigger(trigger.spec, signature)
  const pause = work.mapping && (await change(work, work.mapping, desired, context))
  if (pause) return pause
  const { stream, latestStreamLabel: label } = context.records.table(context.records.qualify(trigger, tableName)) ?? {}
  if (!stream || label === undefined)
    return fault('NoStream', `The table ${tableName} has no stream. Enable streamSpecification.`)
  if (work.mapping?.label === label) return undefined
  return work.mapping ? leave(work, work.mapping, context) : make(work, label, desired, context)
}

async function change(
  work: TriggerWork,
  mapping: TriggerRecord,
  desired: DesiredTrigger,
  context: Context,
): Promise<Pause | undefined> {
  const { trigger } = work
  const { state, id, settings } = mapping
  if (state !== 'Enabled' && state !== 'Disabled') return passing(state)
  if (matchesSpec(mapping, desired)) return undefined
  try {
    await context.api.mapping('PUT', id, mappingInput(desired))
  } catch (error) {
    return refusal(error, work, context)
  }
  const isOtherSecret = matchesSpec(mapping, {
    ...desired,
    settings: { ...desired.settings, signing: settings.signing },
  })
  if (!isOtherSecret && trigger.status?.observedGeneration === trigger.metadata.generation)
    context.record(trigger, 'Warning', 'Overruled', 'Reverted a change that was made to the mapping through the API.')
  else context.record(trigger, 'Normal', 'Changed', `The event source mapping ${id} was changed.`)
  return passing('Updating')
}

async function make(work: TriggerWork, label: string, desired: DesiredTrigger, context: Context): Promise<Pause> {
  const { trigger } = work
  const { api, caches, records, mappings, record } = context
  const { tableName: table, target: functionName, startingPosition } = trigger.spec
  const account = records.accountOf(trigger)
  const existing = mappings.of({ table, label, functionName }, account)
  const rival = rivalOf(trigger, caches.triggers.list(trigger.metadata.namespace), existing?.id)
  if (rival) {
    const { namespace, name } = rival.metadata
    return fault('TargetTaken', `The StreamTrigger ${namespace}/${name} has this target on this table.`)
  }
  const EventSourceArn = `${records.tableArn(records.qualify(trigger, table))}/stream/${label}`
  const { uuid, streamArn = EventSourceArn } = trigger.status ?? {}
  if (uuid !== undefined && streamArn === EventSourceArn)
    record(
      trigger,
      'Warning',
      'DeletedThroughApi',
      `The mapping ${uuid} was deleted through the API and is being recreated.`,
    )
  // LATEST counts from the resource's creation, however long it has waited. A replacement starts at the oldest change,
  // so that it misses nothing written in between.
  const isLatest = uuid === undefined && startingPosition === 'LATEST'
  const NotBefore = isLatest ? Date.parse(trigger.metadata.creationTimestamp!) / 1000 : undefined
  const start = { StartingPosition: 'TRIM_HORIZON', NotBefore }
  try {
    const made = await api.mapping('POST', undefined, { ...mappingInput(desired), EventSourceArn, ...start })
    record(trigger, 'Normal', 'Created', `The event source mapping ${made.UUID} was created.`)
    work.mapping = mappings.find(made.UUID, account)
    return passing('Creating')
  } catch (error) {
    return refusal(error, work, context)
  }
}

/** Removes the mapping of a closed stream once all its changes are delivered. */
async function leave({ trigger }: TriggerWork, mapping: TriggerRecord, context: Context): Promise<Pause> {
  const pause = { reason: 'OldStream', message: 'The last changes of the previous stream are being delivered.' }
  if (await context.mappings.isDelivered(mapping, context.records.accountOf(trigger)))
    await removeMapping(mapping, context)
  return { ...pause, requeueMs: REQUEUE_MS }
}

async function secretOf(
  { trigger }: TriggerWork,
  name: string,
  { client, tenancy }: Context,
): Promise<Signing | Pause> {
  const { namespace = '' } = trigger.metadata
  const forbidden = fault(
    'SecretForbidden',
    `The operator may not use Secrets here. Add ${namespace} to operator.secretNamespaces.`,
  )
  if (tenancy.secretNamespaces?.includes(namespace) === false) return forbidden
  try {
    const secret = await client.get(SECRETS, namespace, name)
    if (!secret) return fault('NoSecret', `There is no Secret ${name} in ${namespace}.`)
    return signingOf(secret) ?? fault('NoSecret', `The Secret ${name} has no key "secret".`)
  } catch (error) {
    if (!(error instanceof KubeError) || error.code !== 403) throw error
    return forbidden
  }
}

function refusal(error: unknown, { trigger }: TriggerWork, { record }: Context): Pause {
  const { message } = error as Error
  if (isBusy(error)) return { reason: 'Updating', message, requeueMs: REQUEUE_MS }
  if (!isInvalid(error)) throw error
  record(trigger, 'Warning', 'Refused', message)
  return fault('Refused', message)
}

function noTable({ trigger }: TriggerWork): Pause {
  const { namespace } = trigger.metadata
  return fault('NoTable', `No Table of the namespace ${namespace} has the table ${trigger.spec.tableName}.`)
}

function passing(state: string): Pause {
  return { reason: state, message: `The event source mapping is ${state}.`, requeueMs: REQUEUE_MS }
}

function fault(reason: string, message: string): Pause {
  return { reason, message, requeueMs: SLOW_REQUEUE_MS, isFault: true }
}
