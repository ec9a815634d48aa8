/** Runs the scaling decisions over a trace, with simple models of a table, a pool and a volume. */
import { decidePods, decideVolumeBytes, type PodDecision } from '../../operator/specs/scaling-policy.ts'
import { DynamoError } from '../../server/data/model/errors.ts'
import type { ProvisionedThroughput } from '../../server/data/model/table.ts'
import { decideCapacity, SCALE_IN_PERIODS, type Settings } from '../../server/services/autoscaling/target-tracking.ts'
import { changeThroughput } from '../../server/services/dynamodb/tables/throughput.ts'
import { daily, movingHotKey, spiky, steady } from '../capacity/traces.ts'

/** `hotRange` returns the key range that gets half of the requests, if there is one. */
export type Trace = { rate(second: number): number; hotRange?(second: number): number }

export const TRACES = {
  steady: { rate: steady },
  daily: { rate: daily },
  spiky: { rate: spiky },
  'moving hot key': { rate: steady, hotRange: second => movingHotKey(second, 0) },
} satisfies Record<string, Trace>

/** The averages of one minute. */
export type Minute = { demand: number; served: number; supply: number }

const BURST_SECONDS = 300
export const TARGET: Settings = {
  min: 5,
  max: 1000,
  suspended: { DynamicScalingInSuspended: false, DynamicScalingOutSuspended: false, ScheduledScalingSuspended: false },
  policy: { name: 'simulated', createdAt: 0, configuration: { TargetValue: 70 } },
}

/** The table starts with 100 units. It has burst capacity, and the policy sees only what was not throttled. */
export function simulateTable({ rate }: Trace, hours: number): Minute[] {
  const minutes: Minute[] = []
  let throughput: ProvisionedThroughput = { read: 1, write: 100 }
  let [credit, steadyPeriods] = [throughput.write * BURST_SECONDS, 0]
  for (let second = 0; second < hours * 3600; second += 60) {
    const [demand, capacity, now] = [rate(second), throughput.write, (second + 60) * 1000]
    const served = Math.min(demand, capacity + credit / 60)
    credit = Math.min(capacity * BURST_SECONDS, credit + (capacity - served) * 60)
    minutes.push({ demand, served, supply: capacity })
    const rates = minutes.slice(-SCALE_IN_PERIODS).map(minute => minute.served)
    const decision = decideCapacity(TARGET, { capacity, rates, steadyPeriods: ++steadyPeriods, now })
    if (decision && !decision.notScaled) throughput = withinQuota(throughput, decision.capacity, now)
    if (throughput.write !== capacity) steadyPeriods = 0
  }
  return minutes
}

function withinQuota(current: ProvisionedThroughput, units: number, now: number): ProvisionedThroughput {
  try {
    return changeThroughput(current, { ReadCapacityUnits: current.read, WriteCapacityUnits: units }, {}, now)
  } catch (error) {
    if (error instanceof DynamoError) return current
    throw error
  }
}

const POLICY = { minPods: 3, maxPods: 15, step: 3, scaleUpMs: 120_000, scaleDownMs: 1_800_000 }
const POD_UNITS = 30
const TARGET_SHARE = 0.6
const MOVE_SECONDS = 300

/** A pod serves 30 units, and takes its share five minutes after the decision. A hot key stays on one pod. */
export function simulatePool({ rate, hotRange }: Trace, hours: number): Minute[] {
  const minutes: Minute[] = []
  let decision: Pick<PodDecision, 'pods' | 'trend'> = { pods: POLICY.minPods }
  let [serving, settledAt] = [decision.pods, 0]
  for (let second = 0; second < hours * 3600; second += 60) {
    const { pods, trend } = decision
    if (second >= settledAt) serving = pods
    const demand = rate(second)
    const [hot, hotPod] = hotRange ? [demand / 2, hotRange(second) % serving] : [0, 0]
    const loads = Array.from({ length: serving }, (_, pod) => (demand - hot) / serving + (pod === hotPod ? hot : 0))
    const served = loads.reduce((sum, load) => sum + Math.min(POD_UNITS, load), 0)
    minutes.push({ demand, served, supply: serving * POD_UNITS })
    const hold = second < settledAt ? 'replicas are being moved' : undefined
    const signals = { CPU: served / POD_UNITS / TARGET_SHARE, throughput: 0, disk: 0 }
    decision = decidePods(POLICY, { now: second * 1000, pods, demand: signals, holdUp: hold, holdDown: hold }, trend)
    if (decision.pods !== pods) settledAt = second + MOVE_SECONDS
  }
  return minutes
}

const GIB = 2 ** 30

/** Every unit stores 4 KiB on a volume of initially 2 GiB. An expansion takes five minutes. The values are GiB. */
export function simulateVolume({ rate }: Trace, hours: number): Minute[] {
  const requested = Array<number>(5).fill(2 * GIB)
  let used = 0
  return Array.from({ length: hours * 60 }, (_, minute) => {
    used += rate(minute * 60) * 60 * 4096
    requested.push(decideVolumeBytes(requested.at(-1)!, used, 0.7, 1024 * GIB))
    const size = requested.shift()!
    return { demand: used / GIB, served: Math.min(used, size) / GIB, supply: size / GIB }
  })
}

/** The shares are percentages. */
export function summarize(minutes: Minute[]): { changes: number; unserved: number; utilization: number } {
  const total = (field: keyof Minute) => minutes.reduce((sum, minute) => sum + minute[field], 0)
  return {
    changes: minutes.filter(({ supply }, i) => i > 0 && supply !== minutes[i - 1]!.supply).length,
    unserved: Math.abs(Number((100 - (100 * total('served')) / total('demand')).toFixed(1))),
    utilization: Math.round((100 * total('served')) / total('supply')),
  }
}
