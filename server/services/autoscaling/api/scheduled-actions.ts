/** The operations on scheduled actions. */

import { service, validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { anyResource, on } from '../../../gateway/permissions/declare.ts'
import { type Infer, integer, required, string, structure, timestamp } from '../../../gateway/shape/shape.ts'
import { type ScheduledAction, wireId } from '../records.ts'
import { nextRun } from '../schedule.ts'
import { isNamed, listingMembers, names, pageOf, selection, sortKey } from './listing.ts'
import type { ScalingCall } from './operation.ts'
import { changeTarget, checkBounds, idMembers, notFound, parseId, partArn, text } from './operation.ts'
import { onTarget } from './permissions.ts'

const MAX_ACTIONS = 200
const LATEST_TIME = Date.UTC(10_000, 0)
/** Schedules are precise to a minute, so a new action still runs if it was due this recently. */
const PRECISION_MS = 60_000

const putInput = structure({
  ...idMembers,
  ScheduledActionName: required(
    string({ min: 1, max: 256, pattern: '(?! )[^\\u0000-\\u001f\\u007f-\\u009f:/|]+(?<! )' }),
  ),
  Schedule: text,
  Timezone: text,
  StartTime: timestamp(),
  EndTime: timestamp(),
  ScalableTargetAction: structure({ MinCapacity: integer(), MaxCapacity: integer() }),
})

export const putScheduledAction = operation({
  name: 'PutScheduledAction',
  kind: 'control',
  input: putInput,
  permissions: onTarget,
  async handle(input, call: ScalingCall) {
    await changeTarget(parseId(input, call), call, target => {
      const previous = target.actions.find(({ name }) => name === input.ScheduledActionName)
      const others = target.actions.filter(action => action !== previous)
      if (others.length >= MAX_ACTIONS)
        throw service('LimitExceededException', `A scalable target can have at most ${MAX_ACTIONS} scheduled actions`)
      return { ...target, actions: [...others, actionOf(input, previous, call.now)] }
    })
    return {}
  },
})

/** An update keeps the members that it omits, except for the start and end times. */
function actionOf(input: Infer<typeof putInput>, previous: ScheduledAction | undefined, now: number): ScheduledAction {
  const {
    Schedule: expression = previous?.expression,
    Timezone: timeZone = previous?.timeZone,
    ScalableTargetAction: bounds,
  } = input
  if (expression === undefined) throw validation('Schedule must be set')
  const [start, end] = [input.StartTime, input.EndTime].map(millisecondsOf)
  if (start !== undefined && end !== undefined && start >= end) throw validation('StartTime must be before EndTime')
  const [min, max] = bounds ? [bounds.MinCapacity, bounds.MaxCapacity] : [previous?.min, previous?.max]
  if (min === undefined && max === undefined)
    throw validation('ScalableTargetAction must have MinCapacity or MaxCapacity')
  checkBounds(min, max)
  const schedule = { expression, timeZone, start, end, createdAt: previous?.createdAt ?? now }
  // An update neither repeats a run nor skips one that is due.
  const after = previous ? Math.min(now, (previous.nextRun ?? Number.POSITIVE_INFINITY) - 1) : now - PRECISION_MS
  return { name: input.ScheduledActionName, ...schedule, min, max, nextRun: nextRun(schedule, after) }
}

function millisecondsOf(seconds: number | undefined): number | undefined {
  if (seconds === undefined) return undefined
  if (seconds >= 0 && seconds * 1000 < LATEST_TIME) return Math.round(seconds * 1000)
  throw validation('StartTime and EndTime must be in the years 1970 to 9999')
}

export const deleteScheduledAction = operation({
  name: 'DeleteScheduledAction',
  kind: 'control',
  input: structure({ ...idMembers, ScheduledActionName: required(text) }),
  permissions: onTarget,
  async handle(input, call: ScalingCall) {
    await changeTarget(parseId(input, call), call, target => {
      const actions = target.actions.filter(({ name }) => name !== input.ScheduledActionName)
      if (actions.length < target.actions.length) return { ...target, actions }
      throw notFound(
        `No scheduled action found for service namespace: dynamodb, scalable target ID: ${target.uuid}, scheduled action name: ${input.ScheduledActionName}`,
      )
    })
    return {}
  },
})

export const describeScheduledActions = operation({
  name: 'DescribeScheduledActions',
  kind: 'control',
  input: structure({ ...listingMembers, ResourceId: text, ScheduledActionNames: names }),
  permissions: on(anyResource),
  async handle(input, call: ScalingCall) {
    const targets = await call.store.targets(selection(input, call))
    const all = targets.flatMap(target =>
      target.actions
        .filter(({ name }) => isNamed(name, input.ScheduledActionNames))
        .map(action => ({ target, action })),
    )
    const { page, NextToken } = pageOf(all, ({ target, action }) => `${sortKey(target)} ${action.name}`, input)
    const ScheduledActions = page.map(({ target, action }) => ({
      ScheduledActionName: action.name,
      ScheduledActionARN: `${partArn(target, 'scheduledAction', call)}:scheduledActionName/${action.name}`,
      ...wireId(target),
      Schedule: action.expression,
      Timezone: action.timeZone,
      StartTime: action.start && action.start / 1000,
      EndTime: action.end && action.end / 1000,
      ScalableTargetAction: { MinCapacity: action.min, MaxCapacity: action.max },
      CreationTime: action.createdAt / 1000,
    }))
    return { ScheduledActions, NextToken }
  },
})
