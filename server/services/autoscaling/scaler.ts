/** Applies scheduled actions, bounds and target tracking to tables. The controller calls `round` about once a second. */

import pLimit from 'p-limit'
import type { Signal } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import type { Tables } from '../../cluster/state/database.ts'
import { qualifiedName } from '../../data/model/account.ts'
import { DynamoError } from '../../data/model/errors.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { alarmName, type ScalableTarget, type ScalingActivity, type TargetId } from './records.ts'
import { isDue, runDueActions } from './schedule.ts'
import { TargetStore } from './store.ts'
import { type Decision, decideCapacity, SCALE_IN_PERIODS } from './target-tracking.ts'

export type ScalerDeps = {
  metadata: Metadata
  tables: Pick<Tables, 'find'>
  region: string
  periodMs: number
  clock: Clock
  random: Random
  logger: Logger
  consumption: { rate(period: number, table: string, index: string | undefined, access: TargetId['access']): number }
  /** Changes the capacity of a table or index. Errors: those of UpdateTable. */
  setCapacity(resource: TargetId, units: { read?: number; write?: number }): Promise<void>
}

type Step = { target: ScalableTarget; decision: Decision; direction: number }
/** `evaluated` describes the inputs of the last evaluation, and `blocked` the bound that it ran into. */
type Memory = { capacity: number; since: number; evaluated?: string; blocked?: string }

/** A period is evaluated when this share of the next one has passed, so that all its reports have arrived. */
const GRACE = 1 / 6
const CONCURRENT_TABLES = 8

export class Scaler {
  readonly #deps: ScalerDeps
  /** The memory of each target, by its UUID. A new controller starts without any, which only delays scaling in. */
  readonly #memories = new Map<string, Memory>()

  constructor(deps: ScalerDeps) {
    this.#deps = deps
  }

  async round(targets: ScalableTarget[], signal: Signal): Promise<void> {
    const uuids = new Set(targets.map(({ uuid }) => uuid))
    for (const uuid of this.#memories.keys()) if (!uuids.has(uuid)) this.#memories.delete(uuid)
    await pLimit(CONCURRENT_TABLES).map(Map.groupBy(targets, tableOf), async ([table, own]) => {
      if (signal.aborted) return
      await this.#scaleTable(own).catch(err => this.#deps.logger.warn({ err, table }, 'auto scaling failed; retrying'))
    })
  }

  async #scaleTable(targets: ScalableTarget[]): Promise<void> {
    const now = this.#deps.clock.now()
    const due = targets.filter(({ actions }) => actions.some(action => isDue(action, now)))
    for (const target of due) await this.#runActions(target, now)
    const steps = targets.flatMap(target => (due.includes(target) ? [] : (this.#evaluate(target, now) ?? [])))
    // Lowering reads and writes in one call uses only one of the day's decreases.
    for (const together of Map.groupBy(steps, ({ target, direction }) => `${target.index ?? ''} ${direction}`).values())
      await this.#apply(together)
  }

  #runActions(target: ScalableTarget, now: number): Promise<void> {
    return this.#storeOf(target).change(
      target,
      (current, log) =>
        current && runDueActions(current, now, activity => log({ ...activity, id: this.#deps.random.uuid() })),
    )
  }

  /** Evaluates a target once per period, and again when its bounds or its capacity change. */
  #evaluate(target: ScalableTarget, now: number): Step | undefined {
    const { periodMs, consumption } = this.#deps
    const capacity = this.#capacityOf(target)
    if (capacity === undefined) return undefined
    if (this.#memories.get(target.uuid)?.capacity !== capacity)
      this.#memories.set(target.uuid, { capacity, since: now })
    const memory = this.#memories.get(target.uuid)!
    const period = Math.floor(now / periodMs - GRACE)
    const inputs = [period, target.min, target.max].join()
    if (memory.evaluated === inputs) return undefined
    const rates = Array.from({ length: SCALE_IN_PERIODS }, (_, i) =>
      consumption.rate(period - SCALE_IN_PERIODS + i, tableOf(target), target.index, target.access),
    )
    const decision = decideCapacity(target, {
      capacity,
      rates,
      steadyPeriods: period - Math.ceil(memory.since / periodMs),
      now,
    })
    const blocked = decision?.notScaled?.Code
    const isRepeated = blocked !== undefined && blocked === memory.blocked
    Object.assign(memory, { evaluated: inputs, blocked })
    return decision && !isRepeated
      ? { target, decision, direction: Math.sign(decision.capacity - capacity) }
      : undefined
  }

  /** Returns undefined while the table or index is missing, on demand, being created or being deleted. */
  #capacityOf(target: ScalableTarget): number | undefined {
    const table = this.#deps.tables.find(tableOf(target))
    const resource = target.index === undefined ? table : table?.globalIndexes.find(({ name }) => name === target.index)
    if (table?.billingMode === 'PROVISIONED' && (resource?.status === 'ACTIVE' || resource?.status === 'UPDATING'))
      return resource.throughput[target.access]
    this.#memories.delete(target.uuid)
    return undefined
  }

  async #apply(steps: Step[]): Promise<void> {
    const { target, direction } = steps[0]!
    const units = Object.fromEntries(steps.map(step => [step.target.access, step.decision.capacity]))
    let refusal: DynamoError | undefined
    try {
      if (direction !== 0) await this.#deps.setCapacity(target, units)
    } catch (error) {
      if (!(error instanceof DynamoError)) throw error
      refusal = error
    }
    for (const step of steps) {
      // A table that is busy with another change is tried again in the next round.
      if (refusal?.code === 'ResourceInUseException') this.#memories.get(step.target.uuid)!.evaluated = undefined
      else await this.#record(step, refusal)
    }
  }

  #record(step: Step, refusal: Error | undefined): Promise<void> {
    const { clock, random, logger } = this.#deps
    const { target, decision, direction } = step
    const activity = { id: random.uuid(), at: clock.now(), cause: causeOf(step), ...outcomeOf(step, refusal) }
    const isDone = activity.status === 'Successful'
    logger[isDone ? 'info' : 'debug']({ table: tableOf(target), index: target.index, ...activity }, 'auto scaling')
    return this.#storeOf(target).change(target, (current, log) => {
      log(activity)
      if (!current || !isDone || !decision.trigger.startsWith('Alarm')) return current
      return {
        ...current,
        lastScaling: { direction: direction > 0 ? 'out' : 'in', capacity: decision.capacity, at: activity.at },
      }
    })
  }

  #storeOf({ account }: ScalableTarget): TargetStore {
    return new TargetStore(this.#deps.metadata, { account, region: this.#deps.region })
  }
}

function tableOf({ account, table }: TargetId): string {
  return qualifiedName({ account, name: table })
}

function causeOf({ target, decision: { trigger, capacity } }: Step): string {
  if (trigger === 'minimum' || trigger === 'maximum') return `${trigger} capacity was set to ${capacity}`
  return `monitor alarm ${alarmName(target, trigger)} in state ALARM triggered policy ${target.policy!.name}`
}

function outcomeOf(
  { target, decision }: Step,
  refusal: Error | undefined,
): Omit<ScalingActivity, 'id' | 'at' | 'cause'> {
  const { notScaled, capacity } = decision
  if (notScaled) return { description: 'Attempting to scale due to alarm triggered', status: 'Failed', notScaled }
  const change = `${target.access} capacity units to ${capacity}.`
  const message = refusal
    ? `Failed to set ${change} Reason: Failed updating table: ${refusal.message}`
    : `Successfully set ${change} Change successfully fulfilled by dynamodb.`
  return { description: `Setting ${change}`, status: refusal ? 'Failed' : 'Successful', message }
}
