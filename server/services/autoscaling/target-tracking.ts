/** Pure functions that decide the provisioned capacity of a scalable target, by the rules of DynamoDB's auto scaling. */
import type { NotScaledReason, ScalableTarget, TrackingConfiguration } from './records.ts'

const SCALE_OUT_PERIODS = 2
export const SCALE_IN_PERIODS = 15
/** Capacity is reduced when the utilization is this many percentage points below the target. */
const SCALE_IN_MARGIN = 20

export type Observation = {
  capacity: number
  /** The consumed units per second in the last periods, oldest first. */
  rates: number[]
  /** The number of whole periods since the capacity last changed. */
  steadyPeriods: number
  now: number
}

export type Decision = {
  trigger: 'minimum' | 'maximum' | 'AlarmHigh' | 'AlarmLow'
  capacity: number
  /** It is set if a bound prevents the change. */
  notScaled?: NotScaledReason
}

export type Settings = Pick<ScalableTarget, 'min' | 'max' | 'suspended' | 'policy' | 'lastScaling'>

export function decideCapacity(target: Settings, seen: Observation): Decision | undefined {
  if (seen.capacity < target.min) return { trigger: 'minimum', capacity: target.min }
  if (seen.capacity > target.max) return { trigger: 'maximum', capacity: target.max }
  const tracking = target.policy?.configuration
  return tracking && (scaleOut(target, tracking, seen) ?? scaleIn(target, tracking, seen))
}

function scaleOut(
  { max, suspended, lastScaling }: Settings,
  { TargetValue, ScaleOutCooldown = 0 }: TrackingConfiguration,
  seen: Observation,
): Decision | undefined {
  const rates = seen.rates.slice(-SCALE_OUT_PERIODS)
  const isHigh = rates.length === SCALE_OUT_PERIODS && Math.min(...rates) * 100 > TargetValue * seen.capacity
  if (!isHigh || suspended.DynamicScalingOutSuspended) return undefined
  const capacity = Math.min(max, capacityFor(rates.at(-1)!, TargetValue))
  if (capacity === seen.capacity)
    return { trigger: 'AlarmHigh', capacity, notScaled: { Code: 'AlreadyAtMaxCapacity', MaxCapacity: max } }
  // A cooldown never delays an increase beyond the previous one.
  const isCooling = lastScaling?.direction === 'out' && seen.now < lastScaling.at + ScaleOutCooldown * 1000
  return isCooling && capacity <= lastScaling.capacity ? undefined : { trigger: 'AlarmHigh', capacity }
}

/** The new capacity suits the busiest of the quiet periods, so that the same load does not raise it again. */
function scaleIn(
  { min, suspended, lastScaling }: Settings,
  { TargetValue, ScaleInCooldown = 0, DisableScaleIn }: TrackingConfiguration,
  seen: Observation,
): Decision | undefined {
  if (DisableScaleIn || suspended.DynamicScalingInSuspended) return undefined
  if (Math.min(seen.rates.length, seen.steadyPeriods) < SCALE_IN_PERIODS) return undefined
  if (lastScaling?.direction === 'in' && seen.now < lastScaling.at + ScaleInCooldown * 1000) return undefined
  const peak = Math.max(...seen.rates.slice(-SCALE_IN_PERIODS))
  const threshold = TargetValue > SCALE_IN_MARGIN ? TargetValue - SCALE_IN_MARGIN : TargetValue / 2
  if (peak * 100 >= threshold * seen.capacity) return undefined
  const capacity = Math.max(min, capacityFor(peak, TargetValue))
  if (capacity < seen.capacity) return { trigger: 'AlarmLow', capacity }
  const notScaled =
    capacity === min ? { Code: 'AlreadyAtMinCapacity', MinCapacity: min } : { Code: 'AutoScalingAnticipatedFlapping' }
  return { trigger: 'AlarmLow', capacity, notScaled }
}

function capacityFor(rate: number, percent: number): number {
  return Math.ceil((rate * 100) / percent)
}
