/** A table as a template defines it. Members keep the spelling of the DynamoDB and Application Auto Scaling APIs. */
import type { Tag } from '../../../data/model/table.ts'
import type { CreateTableInput } from '../table-definition.ts'
import type { Scaling } from '../table-scaling.ts'
import type { TableSettings } from '../table-settings.ts'

export type WarmThroughput = { ReadUnitsPerSecond?: number; WriteUnitsPerSecond?: number }

export type TableInput = CreateTableInput & { WarmThroughput?: WarmThroughput; Tags?: Tag[] }

export type TrackingPolicy = {
  PolicyName: string
  PolicyType: 'TargetTrackingScaling'
  TargetTrackingScalingPolicyConfiguration: {
    PredefinedMetricSpecification: { PredefinedMetricType: string }
    TargetValue: number
    ScaleInCooldown?: number
    ScaleOutCooldown?: number
    DisableScaleIn?: boolean
  }
}

export type ScheduledAction = {
  ScheduledActionName: string
  Schedule: string
  Timezone?: string
  /** The times are seconds since the epoch. */
  StartTime?: number
  EndTime?: number
  ScalableTargetAction: { MinCapacity?: number; MaxCapacity?: number }
}

export type TemplateScaling = Omit<Scaling, 'SuspendedState' | 'Policies' | 'ScheduledActions'> & {
  SuspendedState?: {
    DynamicScalingInSuspended?: boolean
    DynamicScalingOutSuspended?: boolean
    ScheduledScalingSuspended?: boolean
  }
  Policies: TrackingPolicy[]
  ScheduledActions?: ScheduledAction[]
}

type ReadOverrides = {
  ProvisionedThroughputOverride?: { ReadCapacityUnits: number }
  OnDemandThroughputOverride?: { MaxReadRequestUnits: number }
}

export type TemplateRegion = ReadOverrides & {
  RegionName: string
  KMSMasterKeyId?: string
  TableClassOverride?: string
  GlobalSecondaryIndexes?: (ReadOverrides & { IndexName: string })[]
}

export type TableProperties = {
  input: TableInput
  settings: Pick<TableSettings, 'timeToLive' | 'recovery' | 'policy'>
  scaling: TemplateScaling[]
  hasInsights: boolean
  regions?: TemplateRegion[]
}

export type TemplateTable = TableProperties & { logicalId: string; isDeletedWithStack: boolean }
