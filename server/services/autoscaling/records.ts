/** The records of table auto scaling. Members that the API returns verbatim keep its spelling. Times are epoch milliseconds. */
import { hash } from 'node:crypto'
import type { Realm } from '../../cluster/state/records.ts'
import type { Tag } from '../../data/model/table.ts'

/** Identifies the read or write capacity of a table or of one of its global indexes. */
export type TargetId = { account: string; table: string; index?: string; access: 'read' | 'write' }

export type SuspendedState = {
  DynamicScalingInSuspended: boolean
  DynamicScalingOutSuspended: boolean
  ScheduledScalingSuspended: boolean
}

/** The target is a percentage, and the cooldowns are seconds. */
export type TrackingConfiguration = {
  TargetValue: number
  PredefinedMetricSpecification?: { PredefinedMetricType: string }
  ScaleOutCooldown?: number
  ScaleInCooldown?: number
  DisableScaleIn?: boolean
}

export type Policy = { name: string; createdAt: number; configuration: TrackingConfiguration }

export type Schedule = { expression: string; timeZone?: string; start?: number; end?: number; createdAt: number }

/** `nextRun` is absent when the schedule has ended. */
export type ScheduledAction = Schedule & { name: string; min?: number; max?: number; nextRun?: number }

export type ScalableTarget = TargetId & {
  uuid: string
  createdAt: number
  min: number
  max: number
  suspended: SuspendedState
  tags: Tag[]
  /** A dimension has only one metric, and so at most one policy. */
  policy?: Policy
  actions: ScheduledAction[]
  /** The last change that the policy made. It starts a cooldown. */
  lastScaling?: { direction: 'out' | 'in'; capacity: number; at: number }
}

export type NotScaledReason = { Code: string; MinCapacity?: number; MaxCapacity?: number }

export type ScalingActivity = {
  id: string
  at: number
  description: string
  cause: string
  status: 'Successful' | 'Failed'
  message?: string
  notScaled?: NotScaledReason
}

/** The activities of a target, newest first. They outlive the target. */
export type ActivityLog = TargetId & { activities: ScalingActivity[] }

export const ACTIVITY_LIFETIME_MS = 42 * 86_400_000

/** Returns the members by which the API identifies a target. */
export function wireId({ table, index, access }: TargetId) {
  const units = access === 'read' ? 'ReadCapacityUnits' : 'WriteCapacityUnits'
  return {
    ServiceNamespace: 'dynamodb',
    ResourceId: index === undefined ? `table/${table}` : `table/${table}/index/${index}`,
    ScalableDimension: `dynamodb:${index === undefined ? 'table' : 'index'}:${units}`,
  }
}

export function metricOf({ access }: TargetId): string {
  return access === 'read' ? 'DynamoDBReadCapacityUtilization' : 'DynamoDBWriteCapacityUtilization'
}

/** The digest ends both the target's ARN and its metadata keys, so either form of its name needs only one read. */
export function digestOf({ account, table, index = '', access }: TargetId): string {
  return hash('sha256', [account, table, index, access].join('/')).slice(0, 36)
}

export function targetArn({ region, account }: Realm, digest: string): string {
  return `arn:aws:application-autoscaling:${region}:${account}:scalable-target/${digest}`
}

export function alarmName(target: ScalableTarget, kind: string): string {
  return `TargetTracking-${wireId(target).ResourceId}-${kind}-${target.uuid}`
}
