/** Defines the shapes and errors of global table operations. */

import { tableName } from '../../../data/model/arn.ts'
import { type DynamoError, dynamo, invalidParameter, resourceNotFound } from '../../../data/model/errors.ts'
import type { Call } from '../../../gateway/operation.ts'
import type { Locate } from '../../../gateway/permissions/declare.ts'
import { indexName } from '../../../gateway/shape/common.ts'
import {
  boolean,
  double,
  enumeration,
  integer,
  list,
  long,
  required,
  string,
  structure,
} from '../../../gateway/shape/shape.ts'
import { tableClass } from '../../../gateway/shape/simple-settings.ts'

/** Global table names have the limits of index names and cannot be ARNs. */
export const globalTableName = indexName

export const regionName = string()

export const replicationMode = enumeration(['ENABLED', 'DISABLED', 'ENABLED_WITH_OVERRIDES'])

const scalingPolicyUpdate = structure(
  {
    PolicyName: string({ min: 1, max: 256 }),
    TargetTrackingScalingPolicyConfiguration: required(
      structure(
        {
          DisableScaleIn: boolean(),
          ScaleInCooldown: integer(),
          ScaleOutCooldown: integer(),
          TargetValue: required(double()),
        },
        { name: 'AutoScalingTargetTrackingScalingPolicyConfigurationUpdate' },
      ),
    ),
  },
  { name: 'AutoScalingPolicyUpdate' },
)

export const autoScaling = structure(
  {
    MinimumUnits: long({ min: 1 }),
    MaximumUnits: long({ min: 1 }),
    AutoScalingDisabled: boolean(),
    AutoScalingRoleArn: string({ min: 1, max: 1600 }),
    ScalingPolicyUpdate: scalingPolicyUpdate,
  },
  { name: 'AutoScalingSettingsUpdate' },
)

export const replicaSettings = list(
  structure(
    {
      RegionName: required(regionName),
      ReplicaProvisionedReadCapacityUnits: long({ min: 1 }),
      ReplicaProvisionedReadCapacityAutoScalingSettingsUpdate: autoScaling,
      ReplicaGlobalSecondaryIndexSettingsUpdate: list(
        structure(
          {
            IndexName: required(indexName),
            ProvisionedReadCapacityUnits: long({ min: 1 }),
            ProvisionedReadCapacityAutoScalingSettingsUpdate: autoScaling,
          },
          { name: 'ReplicaGlobalSecondaryIndexSettingsUpdate' },
        ),
        { min: 1, max: 20 },
      ),
      ReplicaTableClass: tableClass,
    },
    { name: 'ReplicaSettingsUpdate' },
  ),
  { min: 1, max: 50 },
)

export function versionNotSupported(): DynamoError {
  return invalidParameter(
    'DynamoDB global tables version 2017.11.29 is not supported. We recommend using DynamoDB global tables version 2019.11.21, instead of version 2017.11.29 (Legacy).',
  )
}

export function globalTableNotFound(name: string): DynamoError {
  return dynamo('GlobalTableNotFoundException', `Global table not found: ${noGlobalTable(name)}`)
}

export function globalSettingsNotFound(name: string): DynamoError {
  return dynamo('GlobalTableNotFoundException', noGlobalTable(name))
}

/** The auto scaling operations return this error whether or not the table exists. */
export function replicasNotFound(call: Call, given: string): DynamoError {
  return resourceNotFound(noGlobalTable(tableName(call, given)))
}

function noGlobalTable(name: string): string {
  return `Global table with name: '${name}' does not exist.`
}

export const namedGlobalTable: Locate<{ GlobalTableName: string }> = ({ GlobalTableName }, { account }) => ({
  arn: `arn:aws:dynamodb::${account}:global-table/${GlobalTableName}`,
})
