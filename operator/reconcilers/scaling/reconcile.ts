/** Evaluates everything that scales, stores the plans in the metadata, and applies them. */

import type { LoadRecord, LoadRequest, ScalingPlan } from '../../../server/cluster/state/reports/scaling-records.ts'
import { LOAD_REQUEST, LOADS, SCALING_PLANS } from '../../../server/ports/metadata/keys.ts'
import { decidePods, type PodDecision, quantityOf } from '../../specs/scaling-policy.ts'
import type { Context } from '../context.ts'
import { poolObservers } from './pools.ts'
import { serverObservers } from './servers.ts'
import type { Subject } from './subject.ts'

const MIN_INTERVAL_MS = 2000
const MAX_INTERVAL_MS = 15_000

/** Call this before any pool is reconciled, which would otherwise shrink to its minimum. Errors: MetadataUnavailable. */
export async function loadPlans({ metadata, plans }: Context): Promise<void> {
  for (const { key, value } of await metadata.list(SCALING_PLANS))
    plans.set(key.slice(SCALING_PLANS.length), JSON.parse(value))
}

/** Returns the requeue delay in milliseconds. Errors: MetadataUnavailable. */
export async function reconcileScaling(context: Context): Promise<number> {
  const { metadata, plans, scaling, logger } = context
  const intervalMs = Math.max(MIN_INTERVAL_MS, Math.min(MAX_INTERVAL_MS, (scaling.scaleUpSeconds * 1000) / 4))
  const observers = new Map([...serverObservers(context), ...poolObservers(context)])
  if (observers.size === 0 && plans.size === 0) return intervalMs
  await requestLoads(observers.size > 0 ? { intervalMs } : undefined, context)
  for (const name of plans.keys()) {
    if (observers.has(name)) continue
    await metadata.commit({ guards: [], deletes: [SCALING_PLANS + name] })
    plans.delete(name)
  }
  const loads = (await metadata.list(LOADS)).map(({ value }) => JSON.parse(value) as LoadRecord)
  for (const [name, observe] of observers) {
    try {
      await evaluate(name, await observe(loads), context)
    } catch (err) {
      delete plans.get(name)?.trend
      logger.warn({ err, name }, 'automatic scaling failed; retrying')
    }
  }
  return intervalMs
}

async function requestLoads(request: LoadRequest | undefined, { metadata }: Context): Promise<void> {
  const value = request && JSON.stringify(request)
  if ((await metadata.get(LOAD_REQUEST))?.value === value) return
  await metadata.commit({
    guards: [],
    ...(value ? { puts: [{ key: LOAD_REQUEST, value }] } : { deletes: [LOAD_REQUEST] }),
  })
}

/** The trend is not stored, so a new operator observes for the whole delay before it acts. */
async function evaluate(name: string, subject: Subject, context: Context): Promise<void> {
  const { metadata, plans, scaling, clock, record, logger } = context
  const { minPods, maxPods, signals } = subject
  const before = plans.get(name)
  const policy = { ...subject, scaleUpMs: scaling.scaleUpSeconds * 1000, scaleDownMs: scaling.scaleDownSeconds * 1000 }
  const { trend, growTo, ...decision } = withRoom(
    decidePods(policy, { ...subject, now: clock.monotonic() }, before?.trend),
    subject,
  )
  const dryRun = Boolean(scaling.dryRun || subject.dryRun)
  const changes = [
    ...(growTo ? [`expand the volumes to ${quantityOf(growTo)}`] : []),
    ...(decision.pods === subject.pods ? [] : [decision.nextStep]),
  ].join(' and ')
  const { value: diskUse = 0, target: diskLimit = 100 } = signals.diskPercent ?? {}
  const plan: ScalingPlan = {
    name,
    pods: dryRun ? subject.pods : decision.pods,
    minPods,
    maxPods,
    volumeBytes: (dryRun ? undefined : growTo) ?? before?.volumeBytes,
    dryRun,
    signals,
    nextStep: changes || decision.nextStep,
    isAtLimit: decision.isAtLimit || (diskUse > diskLimit && !changes && trend?.direction !== 1),
    at: new Date(clock.now()).toISOString(),
  }
  await metadata.commit({ guards: [], puts: [{ key: SCALING_PLANS + name, value: JSON.stringify(plan) }] })
  plans.set(name, { ...plan, trend })
  if (!changes) return
  if (!dryRun) await subject.apply(plan.pods)
  if (plan.nextStep !== before?.nextStep) logger.info({ name, dryRun, signals }, changes)
  const note = `The operator ${dryRun ? 'would' : 'will'} ${changes}.`
  for (const object of subject.objects) record(object, 'Normal', dryRun ? 'ScalingDryRun' : 'Scaling', note)
}

/** Pods are removed only after the remaining volumes have room for their data. */
function withRoom(decision: PodDecision, subject: Subject): PodDecision & Pick<Subject, 'growTo'> {
  const needed = decision.pods < subject.pods ? subject.sizeNeededFor?.(decision.pods) : undefined
  if (needed === undefined) return { ...decision, growTo: subject.growTo }
  const nextStep = `wait: the volumes of ${decision.pods} pods have no room for the data`
  return { ...decision, pods: subject.pods, nextStep, growTo: needed > subject.volumeBytes! ? needed : undefined }
}
