/** What storage pools and API servers have in common for scaling. */
import type { LoadRecord, ScalingPlan } from '../../../server/cluster/state/reports/scaling-records.ts'
import type { KubeObject } from '../../kube/objects.ts'
import type { LoadTargets } from '../../resources/scaling.ts'
import type { Demand, PodObservation, PodPolicy } from '../../specs/scaling-policy.ts'

export type Subject = Omit<PodObservation, 'now'> &
  Pick<PodPolicy, 'minPods' | 'maxPods' | 'step'> &
  Pick<ScalingPlan, 'signals' | 'volumeBytes'> & {
    dryRun?: boolean
    /** The volumes should be expanded to this size. */
    growTo?: number
    /** Returns the size that the volumes must reach before this many pods can hold the data, unless they have room. */
    sizeNeededFor?(pods: number): number | undefined
    /** These objects get the events. */
    objects: KubeObject[]
    /** It is called after a changed plan has been stored. */
    apply(pods: number): unknown
  }

/** Each subject can observe itself, given the loads of all pods. The key is the name of its plan. */
export type Observers = Map<string, (loads: LoadRecord[]) => Promise<Subject>>

/** A pod with one process cannot use much more than one core. */
const TARGET_CORES = 0.6

export function loadOf(
  loads: LoadRecord[],
  { targetCores = TARGET_CORES, targetRequests }: LoadTargets,
): { demand: Demand; signals: ScalingPlan['signals'] } {
  const cores = sum(loads.map(load => load.cores))
  const requests = sum(loads.map(load => load.requests))
  const pods = Math.max(1, loads.length)
  return {
    demand: { CPU: cores / targetCores, throughput: targetRequests ? requests / targetRequests : 0, disk: 0 },
    signals: {
      cores: { value: Number((cores / pods).toFixed(2)), target: targetCores },
      requests: { value: Math.round(requests / pods), target: targetRequests },
    },
  }
}

export function sum(values: number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
