import { describeScalingActivities } from './activities.ts'
import type { ScalingOperation } from './operation.ts'
import { deleteScalingPolicy, describeScalingPolicies, putScalingPolicy } from './policies.ts'
import { deleteScheduledAction, describeScheduledActions, putScheduledAction } from './scheduled-actions.ts'
import { listTagsForResource, tagResource, untagResource } from './tags.ts'
import { deregisterScalableTarget, describeScalableTargets, registerScalableTarget } from './targets.ts'

/** The operations of the Application Auto Scaling API that apply to DynamoDB. */
export const scalingOperations: ScalingOperation[] = [
  registerScalableTarget,
  deregisterScalableTarget,
  describeScalableTargets,
  putScalingPolicy,
  deleteScalingPolicy,
  describeScalingPolicies,
  putScheduledAction,
  deleteScheduledAction,
  describeScheduledActions,
  describeScalingActivities,
  tagResource,
  untagResource,
  listTagsForResource,
]
