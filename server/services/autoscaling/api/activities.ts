import { operation } from '../../../gateway/operation.ts'
import { anyResource, on } from '../../../gateway/permissions/declare.ts'
import { boolean, structure } from '../../../gateway/shape/shape.ts'
import { ACTIVITY_LIFETIME_MS, wireId } from '../records.ts'
import { listingMembers, pageOf, selection } from './listing.ts'
import type { ScalingCall } from './operation.ts'
import { text } from './operation.ts'

/** Lists the newest activities first. */
export const describeScalingActivities = operation({
  name: 'DescribeScalingActivities',
  kind: 'control',
  input: structure({ ...listingMembers, ResourceId: text, IncludeNotScaledActivities: boolean() }),
  permissions: on(anyResource),
  async handle(input, call: ScalingCall) {
    const logs = await call.store.activities(selection(input, call))
    const all = logs.flatMap(log =>
      log.activities
        .filter(
          ({ at, notScaled }) =>
            call.now - at < ACTIVITY_LIFETIME_MS && (!notScaled || input.IncludeNotScaledActivities),
        )
        .map(activity => ({ log, activity })),
    )
    const { page, NextToken } = pageOf(
      all,
      ({ activity }) => `${Number.MAX_SAFE_INTEGER - activity.at} ${activity.id}`,
      input,
    )
    const ScalingActivities = page.map(({ log, activity }) => ({
      ActivityId: activity.id,
      ...wireId(log),
      Description: activity.description,
      Cause: activity.cause,
      StartTime: activity.at / 1000,
      EndTime: activity.at / 1000,
      StatusCode: activity.status,
      StatusMessage: activity.message,
      NotScaledReasons: activity.notScaled && [activity.notScaled],
    }))
    return { ScalingActivities, NextToken }
  },
})
