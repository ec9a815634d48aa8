/** The operations of the Application Auto Scaling API that apply to DynamoDB. */
export { describeScalingActivities } from './activities.ts'
export { deleteScalingPolicy, describeScalingPolicies, putScalingPolicy } from './policies.ts'
export { deleteScheduledAction, describeScheduledActions, putScheduledAction } from './scheduled-actions.ts'
export { listTagsForResource, tagResource, untagResource } from './tags.ts'
export { deregisterScalableTarget, describeScalableTargets, registerScalableTarget } from './targets.ts'
