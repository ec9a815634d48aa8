/** Translates `spec.autoScaling` into calls of the Application Auto Scaling API. Pure. */
import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { metricOf, type ScalableTarget, type TargetId, wireId } from '../../server/services/autoscaling/records.ts'
import type { CapacityScaling, CapacitySchedule } from '../resources/scaling.ts'
import { GROUP } from '../resources/table.ts'
import type { Normal } from './settings.ts'

export type ScalingRequest = [operation: string, input: object]

/** This tag marks the operator's targets. Its value holds the bounds that the operator set last. */
const BOUNDS_TAG = `${GROUP}/bounds`

/** On a target that several regions share, this tag holds a digest of the spec that was applied last. */
const APPLIED_TAG = `${GROUP}/applied`

export function isManaged({ tags }: ScalableTarget): boolean {
  return tags.some(({ Key }) => Key === BOUNDS_TAG)
}

/**
 * Returns the requests that make a target match its spec. `actual` is undefined if it is not registered. A shared target
 * is set only once for each spec, because another region's resource may state others.
 */
export function scalingRequests(
  id: TargetId,
  arn: string,
  spec: CapacityScaling,
  actual: ScalableTarget | undefined,
  isShared = false,
): ScalingRequest[] {
  const digest = hash('sha256', JSON.stringify(spec)).slice(0, 16)
  const isApplied = isShared && actual?.tags.some(({ Key, Value }) => Key === APPLIED_TAG && Value === digest)
  if (isApplied) return []
  const requests = [
    ...targetRequests(arn, spec, actual),
    ...policyRequests(id, spec, actual),
    ...actionRequests(spec, actual),
  ]
  if (isShared) requests.push(['TagResource', { ResourceARN: arn, Tags: { [APPLIED_TAG]: digest } }])
  return requests.map(([operation, input]) => [operation, 'ResourceARN' in input ? input : { ...wireId(id), ...input }])
}

function* targetRequests(
  arn: string,
  spec: CapacityScaling,
  actual: ScalableTarget | undefined,
): Iterable<ScalingRequest> {
  const { minCapacity: MinCapacity, maxCapacity: MaxCapacity, suspended = {} } = spec
  const SuspendedState = {
    DynamicScalingInSuspended: suspended.scaleIn ?? false,
    DynamicScalingOutSuspended: suspended.scaleOut ?? false,
    ScheduledScalingSuspended: suspended.scheduled ?? false,
  }
  const bounds = `${MinCapacity}-${MaxCapacity}`
  const Tags = { [BOUNDS_TAG]: bounds }
  const isApplied = actual?.tags.some(({ Key, Value }) => Key === BOUNDS_TAG && Value === bounds)
  // Scheduled actions change the bounds, which must then stay until the spec has new ones.
  const hasDrifted = !spec.scheduledActions?.length && `${actual?.min}-${actual?.max}` !== bounds
  if (!isApplied || hasDrifted)
    yield ['RegisterScalableTarget', { MinCapacity, MaxCapacity, SuspendedState, ...(!actual && { Tags }) }]
  else if (!isDeepStrictEqual(actual?.suspended, SuspendedState)) yield ['RegisterScalableTarget', { SuspendedState }]
  if (actual && !isApplied) yield ['TagResource', { ResourceARN: arn, Tags }]
}

function* policyRequests(
  id: TargetId,
  { targetTracking }: CapacityScaling,
  actual: ScalableTarget | undefined,
): Iterable<ScalingRequest> {
  const PolicyName = actual?.policy?.name ?? metricOf(id)
  if (!targetTracking) {
    if (actual?.policy) yield ['DeleteScalingPolicy', { PolicyName }]
    return
  }
  const configuration = {
    TargetValue: targetTracking.targetValue,
    PredefinedMetricSpecification: { PredefinedMetricType: metricOf(id) },
    ScaleInCooldown: targetTracking.scaleInCooldown ?? 0,
    ScaleOutCooldown: targetTracking.scaleOutCooldown ?? 0,
    DisableScaleIn: targetTracking.disableScaleIn ?? false,
  }
  if (!isDeepStrictEqual(actual?.policy?.configuration, configuration))
    yield [
      'PutScalingPolicy',
      { PolicyName, PolicyType: 'TargetTrackingScaling', TargetTrackingScalingPolicyConfiguration: configuration },
    ]
}

function* actionRequests(
  { scheduledActions = [] }: CapacityScaling,
  actual: ScalableTarget | undefined,
): Iterable<ScalingRequest> {
  const existing = actual?.actions ?? []
  for (const { name } of existing)
    if (!scheduledActions.some(wanted => wanted.name === name))
      yield ['DeleteScheduledAction', { ScheduledActionName: name }]
  for (const wanted of scheduledActions.map(actionOf)) {
    const fields = Object.keys(wanted) as (keyof typeof wanted)[]
    if (existing.some(action => fields.every(field => action[field] === wanted[field]))) continue
    const { name, expression, timeZone, start, end, min, max } = wanted
    const times = {
      Schedule: expression,
      Timezone: timeZone,
      StartTime: start && start / 1000,
      EndTime: end && end / 1000,
    }
    yield [
      'PutScheduledAction',
      { ScheduledActionName: name, ...times, ScalableTargetAction: { MinCapacity: min, MaxCapacity: max } },
    ]
  }
}

function actionOf({
  name,
  schedule,
  timeZone = 'UTC',
  startTime,
  endTime,
  minCapacity,
  maxCapacity,
}: CapacitySchedule) {
  const [start, end] = [startTime, endTime].map(time => (time === undefined ? undefined : Date.parse(time)))
  return { name, expression: schedule, timeZone, start, end, min: minCapacity, max: maxCapacity }
}

/**
 * Replaces the capacities that auto scaling controls with their actual values. They are then neither reset to the spec
 * nor written to it, so a GitOps tool sees no drift.
 */
export function withScaledUnits<S extends Partial<Normal> | undefined>(
  settings: S,
  actual: Normal,
  scaled: TargetId[],
): S {
  if (!settings || scaled.length === 0) return settings
  const result: Partial<Normal> = { ...settings }
  for (const { index, access } of scaled) {
    if (index !== undefined) {
      const own = result[`index:${index}`]
      const units = actual[`index:${index}`]?.throughput
      if (own?.throughput && units)
        result[`index:${index}`] = { ...own, throughput: { ...own.throughput, [access]: units[access] } }
    } else if (result.billing?.mode === 'PROVISIONED' && actual.billing.mode === 'PROVISIONED')
      result.billing = { ...result.billing, [access]: actual.billing[access] }
  }
  return result as S
}
