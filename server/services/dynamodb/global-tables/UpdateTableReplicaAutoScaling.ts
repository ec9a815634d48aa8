import { resourceNotFound, validation } from '../../../data/model/errors.ts'
import {
  isGlobal,
  overrideOf,
  peersOf,
  selfOf,
  settingOf,
  withSettings,
} from '../../../data/model/replication-group.ts'
import { type GlobalTable, secondaryIndexesOf, type TableRecord } from '../../../data/model/table.ts'
import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { indexName, MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { type Infer, list, required, structure } from '../../../gateway/shape/shape.ts'
import { duplicate } from '../tables/keys.ts'
import { autoScaling, regionName, replicasNotFound } from './global-table.ts'
import { describeScaling, findGlobal } from './region-scaling.ts'
import { defaultPolicyName, type ScalingSetting, settingName } from './settings.ts'

const indexUpdates = list(
  structure(
    { IndexName: indexName, ProvisionedWriteCapacityAutoScalingUpdate: autoScaling },
    { name: 'GlobalSecondaryIndexAutoScalingUpdate' },
  ),
  { min: 1 },
)

const replicaUpdates = list(
  structure(
    {
      RegionName: required(regionName),
      ReplicaGlobalSecondaryIndexUpdates: list(
        structure(
          { IndexName: indexName, ProvisionedReadCapacityAutoScalingUpdate: autoScaling },
          { name: 'ReplicaGlobalSecondaryIndexAutoScalingUpdate' },
        ),
      ),
      ReplicaProvisionedReadCapacityAutoScalingUpdate: autoScaling,
    },
    { name: 'ReplicaAutoScalingUpdate' },
  ),
  { min: 1 },
)

const input = structure({
  GlobalSecondaryIndexUpdates: indexUpdates,
  TableName: required(tableName, MISSING_TABLE_NAME),
  ProvisionedWriteCapacityAutoScalingUpdate: autoScaling,
  ReplicaUpdates: replicaUpdates,
})

type ScalingUpdate = Infer<typeof autoScaling>

export const updateTableReplicaAutoScaling = operation({
  name: 'UpdateTableReplicaAutoScaling',
  kind: 'table',
  input,
  permissions: on(namedTable),
  async handle(request, call) {
    const { name } = findGlobal(call, request.TableName)
    const changed = await call.database.tables.change(name, (current, now) => {
      if (!isGlobal(current)) throw replicasNotFound(call, name)
      return { ...current, group: withSettings(current.group, changesOf(current, request, call.region), now) }
    })
    return describeScaling(changed as GlobalTable, call)
  },
})

/** Writes scale alike in all regions, and reads separately in each. */
function changesOf(table: GlobalTable, request: Infer<typeof input>, ownRegion: string): [string, unknown][] {
  const group = table.group
  const changes: [string, unknown][] = []
  const add = (update: ScalingUpdate | undefined, index: string | undefined, member?: string) => {
    if (!update) return
    if (index !== undefined && !secondaryIndexesOf(table).some(({ name }) => name === index))
      throw resourceNotFound(`Requested resource not found: Index ${index} for table ${table.name}`)
    const name = settingName(member === undefined ? 'writeScaling' : 'readScaling', index)
    const policyName = defaultPolicyName(member === undefined ? 'Write' : 'Read', table.name, index)
    checkUpdate(table, update)
    const value = updated(settingOf(group, name, member), update, policyName)
    changes.push([member === undefined ? name : overrideOf(name, member), value])
  }
  add(request.ProvisionedWriteCapacityAutoScalingUpdate, undefined)
  for (const index of request.GlobalSecondaryIndexUpdates ?? [])
    add(index.ProvisionedWriteCapacityAutoScalingUpdate, index.IndexName ?? '')
  const twice = duplicate((request.ReplicaUpdates ?? []).map(({ RegionName }) => RegionName))
  if (twice) throw validation(`${failure(table)} because the regions: ‘[${twice}]’ were specified more than once.`)
  for (const { RegionName, ...update } of request.ReplicaUpdates ?? []) {
    const member =
      RegionName === ownRegion ? group.self : peersOf(table).find(({ region }) => region === RegionName)?.id
    if (!member) throw resourceNotFound(`${failure(table)} because it has no replica in the region: ‘${RegionName}’.`)
    if (Object.keys(update).length === 0)
      throw validation(
        `${failure(table)} because at least one update parameter must be specified for region: ‘${RegionName}’.`,
      )
    add(update.ReplicaProvisionedReadCapacityAutoScalingUpdate, undefined, member)
    for (const index of update.ReplicaGlobalSecondaryIndexUpdates ?? [])
      add(index.ProvisionedReadCapacityAutoScalingUpdate, index.IndexName ?? '', member)
  }
  if (changes.length === 0)
    throw validation(`${failure(table)} because at least one update parameter must be specified.`)
  return changes
}

function failure({ name }: TableRecord): string {
  return `Failed to update settings for global table with name: ‘${name}’`
}

/** An update either disables auto scaling, or states all of it. */
function checkUpdate(table: GlobalTable, update: ScalingUpdate): void {
  const members = ['MaximumUnits', 'ScalingPolicyUpdate', 'MinimumUnits'] as const
  const quoted = (names: readonly string[]) => names.map(name => `'${name}'`).join(', ')
  const isDisabled = update.AutoScalingDisabled === true
  const wrong = members.filter(member => (update[member] !== undefined) === isDisabled)
  const rule = isDisabled
    ? 'must be left blank when disabling auto scaling'
    : 'are required unless auto scaling is being disabled'
  if (wrong.length > 0) throw validation(`${failure(table)}: Parameters ${quoted(wrong)} ${rule}.`)
  if (isDisabled || table.billingMode === 'PROVISIONED') return
  const regions = [selfOf(table.group), ...peersOf(table)].map(({ region }) => region)
  throw validation(
    `Failed to update global table with name ‘${table.name}‘. Replicas ${quoted(regions)} BillingMode is PayPerRequest. You must convert table's BillingMode to PROVISIONED to set parameters: ${quoted(members)}.`,
  )
}

function updated(
  current: ScalingSetting | undefined,
  update: ScalingUpdate,
  defaultName: string,
): ScalingSetting | null {
  if (update.AutoScalingDisabled) return null
  const { MinimumUnits: min, MaximumUnits: max, ScalingPolicyUpdate: given } = update as Required<ScalingUpdate>
  if (max < min) throw validation('Maximum capacity cannot be less than minimum capacity')
  const { TargetValue, DisableScaleIn, ScaleInCooldown, ScaleOutCooldown } =
    given.TargetTrackingScalingPolicyConfiguration
  if (TargetValue < 10 || TargetValue > 90)
    throw validation(`The target value must be between '10.0' and '90.0', but was '${TargetValue}'.`)
  const name = given.PolicyName ?? current?.policy?.name ?? defaultName
  return { min, max, policy: { name, TargetValue, DisableScaleIn, ScaleInCooldown, ScaleOutCooldown } }
}
