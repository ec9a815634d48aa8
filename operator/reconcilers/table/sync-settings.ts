/** Copies each setting between resource and table, from the side that changed it. */

import { isDeepStrictEqual } from 'node:util'
import { isGlobal } from '../../../server/data/model/replication-group.ts'
import { definedNames, type TableRecord } from '../../../server/data/model/table.ts'
import { isBusy, isInvalid } from '../../dataplane/api.ts'
import type { Settings } from '../../resources/table.ts'
import { withScaledUnits } from '../../specs/capacity-scaling.ts'
import { mergeSettings } from '../../specs/merge.ts'
import { mirrorPatch } from '../../specs/mirror.ts'
import { changeCalls } from '../../specs/requests.ts'
import { actualSettings, desiredSettings, type Normal, type Setting } from '../../specs/settings.ts'
import type { Context, Pause } from '../context.ts'
import { scaledCapacities } from '../scaling/capacity.ts'
import { patchTable, type ReconcileState, type TableStep } from './reconcile-state.ts'

/** The field manager of spec changes that came through the DynamoDB API. */
const API_MANAGER = 'tavola-api'

const REQUEUE_MS = 1000
const SLOW_REQUEUE_MS = 60_000

export const syncSettings: TableStep = async (work, context) => {
  const { table, record } = work
  if (!record) return { reason: 'Creating', message: 'The table is being created.', requeueMs: REQUEUE_MS }
  const differing = keysDiffer(work) ?? typesDiffer(work)
  if (differing) return differing
  const { normal, given } = desiredSettings(table.spec)
  const actual = actualSettings(record)
  const scaled = scaledCapacities(work, context)
  const desired = withScaledUnits(normal, actual, scaled)
  const base = withScaledUnits(work.synced as Partial<Normal> | undefined, actual, scaled)
  const merged = mergeSettings(desired, given, ...withReplicationStream(record, { desired, given, actual, base }))
  work.synced = merged.synced as Settings
  if (merged.mirror.length > 0) {
    await patchTable(work, context, { spec: mirrorPatch(record, merged.mirror, table.spec) }, API_MANAGER)
    // A definition without `vectorIndexes` drops them, which must not be taken for a request to delete them.
    const isDropped = (setting: Setting) =>
      actual[setting as `index:${string}`]?.vector !== undefined && !work.table.spec.vectorIndexes
    const copied = merged.mirror.filter(setting => !isDropped(setting))
    work.synced = { ...merged.synced, ...pick(actual, copied) } as Settings
    context.record(
      table,
      'Normal',
      'ChangedThroughApi',
      `The table was changed through the API: ${listed(merged.mirror)}.`,
    )
  }
  if (merged.overruled.length > 0)
    context.record(
      table,
      'Warning',
      'Overruled',
      `The table and this resource were both changed; the resource takes precedence: ${listed(merged.overruled)}.`,
    )
  return pushAll(work, context, merged.push, desired)
}

type Sides = { desired: Normal; given: Set<Setting>; actual: Normal; base: Partial<Normal> | undefined }

/**
 * Returns the table's settings and the base for the merge. A global table has a stream even if its spec has none. That
 * stream is not written to the spec, and it outlasts the other regions unless the spec explicitly disables streams.
 */
function withReplicationStream(record: TableRecord, { desired, given, actual, base }: Sides): [Normal, Sides['base']] {
  if (!record.group || desired.stream !== null) return [actual, base]
  if (isGlobal(record) || (!given.has('stream') && !base?.stream)) return [{ ...actual, stream: null }, base]
  return [actual, base && { ...base, stream: actual.stream }]
}

async function pushAll(
  work: ReconcileState,
  context: Context,
  settings: Setting[],
  desired: Normal,
): Promise<Pause | undefined> {
  const arn = context.records.tableArn(work.key)
  for (const setting of settings) {
    const calls = changeCalls(work.table, arn, setting, desired, actualSettings(work.record!))
    try {
      for (const { operation, input } of calls) await context.api.call(operation, input)
      context.record(work.table, 'Normal', 'Changed', `Updated the table: ${listed([setting])}.`)
    } catch (error) {
      if (isBusy(error)) return { reason: 'Updating', message: (error as Error).message, requeueMs: REQUEUE_MS }
      if (!isInvalid(error)) throw error
      work.refused.push(`${listed([setting])}: ${(error as Error).message}`)
      continue
    }
    work.record = context.records.table(work.key) ?? work.record
    const now = actualSettings(work.record!)
    if (isDeepStrictEqual(now[setting], desired[setting]))
      work.synced = { ...work.synced, ...pick(now, [setting]) } as Settings
  }
  if (work.refused.length > 0) {
    const message = work.refused.join(' ')
    context.record(work.table, 'Warning', 'Refused', message)
    return { reason: 'Refused', message, requeueMs: SLOW_REQUEUE_MS, isFault: true }
  }
  if (settings.length === 0 && work.record!.status !== 'UPDATING') return undefined
  return { reason: 'Updating', message: 'The table is being changed.', requeueMs: REQUEUE_MS }
}

/** Detects an existing table whose keys differ from the spec. */
function keysDiffer({ table: { spec }, record, name }: ReconcileState): Pause | undefined {
  const theirs = record!.keySchema.map(({ AttributeName, KeyType }) => `${AttributeName} (${KeyType})`)
  const mine = spec.keySchema?.map(({ attributeName, keyType }) => `${attributeName} (${keyType})`)
  if (mine === undefined || isDeepStrictEqual(mine, theirs)) return undefined
  return {
    reason: 'OtherKeys',
    message: `The table ${name} already exists with other keys: ${theirs.join(', ')}. Use these or another tableName.`,
    requeueMs: SLOW_REQUEUE_MS,
    isFault: true,
  }
}

/** Detects a key attribute, of the table or of an index that stays, whose type differs from the spec. */
function typesDiffer({ table: { spec }, record }: ReconcileState): Pause | undefined {
  const staying = record!.globalIndexes.filter(({ name }) =>
    [...(spec.globalSecondaryIndexes ?? []), ...(spec.vectorIndexes ?? [])].some(({ indexName }) => indexName === name),
  )
  const keys = [record!, ...record!.localIndexes, ...staying].flatMap(definedNames)
  for (const { AttributeName: name, AttributeType: type } of record!.attributeDefinitions) {
    const stated = spec.attributeDefinitions?.find(({ attributeName }) => attributeName === name)?.attributeType ?? type
    if (stated === type || !keys.includes(name)) continue
    const message = `The key attribute ${name} has type ${type}, which cannot change. Correct attributeDefinitions.`
    return { reason: 'OtherKeys', message, requeueMs: SLOW_REQUEUE_MS, isFault: true }
  }
  return undefined
}

function pick(normal: Normal, settings: Setting[]): Settings {
  const present = settings.filter(setting => normal[setting] !== undefined)
  return Object.fromEntries(present.map(setting => [setting, normal[setting]])) as Settings
}

/** Formats setting names for a message. */
function listed(settings: Setting[]): string {
  return settings
    .map(setting =>
      setting
        .replace(/^index:/, 'index ')
        .replace(/([A-Z])/g, ' $1')
        .toLowerCase(),
    )
    .join(', ')
}
