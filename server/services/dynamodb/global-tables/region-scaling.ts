/** The auto scaling of a global table, as its regions share it. The controller of each region applies it. */
import { tableName } from '../../../data/model/arn.ts'
import { isGlobal, peersOf, selfOf, settingOf } from '../../../data/model/replication-group.ts'
import { type GlobalTable, secondaryIndexesOf } from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import { replicaStatus } from './describe.ts'
import { replicasNotFound } from './global-table.ts'
import { type ScalingSetting, settingName } from './settings.ts'

const ROLE =
  'role/aws-service-role/dynamodb.application-autoscaling.amazonaws.com/AWSServiceRoleForApplicationAutoScaling_DynamoDBTable'

/** Errors: ResourceNotFoundException, also for a regional table. */
export function findGlobal(call: Call, given: string): GlobalTable {
  const name = tableName(call, given)
  const table = call.database.tables.find(name)
  if (!table || !isGlobal(table)) throw maybeStale(name, replicasNotFound(call, given))
  call.meter.touched(table)
  return table
}

/** Lists all regions in alphabetical order, including this one. */
export function describeScaling(table: GlobalTable, { account }: Call) {
  const group = table.group
  const settingsOf = (memberId: string, index?: string) => {
    const show = (kind: string) => {
      const setting = settingOf<ScalingSetting>(group, settingName(kind, index), memberId)
      if (!setting?.policy) return { AutoScalingDisabled: true, ScalingPolicies: [] }
      const { name: PolicyName, ...configuration } = setting.policy
      return {
        AutoScalingDisabled: table.billingMode === 'PROVISIONED' ? undefined : true,
        MinimumUnits: setting.min,
        MaximumUnits: setting.max,
        AutoScalingRoleArn: `arn:aws:iam::${account}:${ROLE}`,
        ScalingPolicies: [{ PolicyName, TargetTrackingScalingPolicyConfiguration: configuration }],
      }
    }
    return { read: show('readScaling'), write: show('writeScaling') }
  }
  const members = [{ ...selfOf(group), id: group.self }, ...peersOf(table)]
  const Replicas = members
    .sort((a, b) => (a.region < b.region ? -1 : 1))
    .map(member => {
      const { read, write } = settingsOf(member.id)
      return {
        RegionName: member.region,
        ReplicaStatus: replicaStatus(member),
        ReplicaProvisionedReadCapacityAutoScalingSettings: read,
        ReplicaProvisionedWriteCapacityAutoScalingSettings: write,
        GlobalSecondaryIndexes: secondaryIndexesOf(table).map(({ name, status }) => ({
          IndexName: name,
          IndexStatus: status,
          ProvisionedReadCapacityAutoScalingSettings: settingsOf(member.id, name).read,
          ProvisionedWriteCapacityAutoScalingSettings: settingsOf(member.id, name).write,
        })),
      }
    })
  return { TableAutoScalingDescription: { TableName: table.name, TableStatus: table.status, Replicas } }
}
