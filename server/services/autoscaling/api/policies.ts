/** The operations on scaling policies. DynamoDB supports only target tracking of its two utilization metrics. */

import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { anyResource, on } from '../../../gateway/permissions/declare.ts'
import {
  boolean,
  double,
  enumeration,
  type Infer,
  integer,
  required,
  string,
  structure,
} from '../../../gateway/shape/shape.ts'
import { alarmName, metricOf, type ScalableTarget, type TargetId, wireId } from '../records.ts'
import { isNamed, listingMembers, names, pageOf, selection, sortKey } from './listing.ts'
import type { ScalingCall } from './operation.ts'
import { changeTarget, describeId, idMembers, notFound, parseId, partArn, text } from './operation.ts'
import { onTarget } from './permissions.ts'

const POLICY_TYPE = 'TargetTrackingScaling'
const ALARMS = ['AlarmHigh', 'AlarmLow', 'ProvisionedCapacityHigh', 'ProvisionedCapacityLow']
const PAGE_SIZE = 10

const tracking = structure({
  TargetValue: required(double()),
  PredefinedMetricSpecification: structure({ PredefinedMetricType: required(text) }),
  CustomizedMetricSpecification: structure({}),
  ScaleOutCooldown: integer({ min: 0 }),
  ScaleInCooldown: integer({ min: 0 }),
  DisableScaleIn: boolean(),
})

export const putScalingPolicy = operation({
  name: 'PutScalingPolicy',
  kind: 'control',
  input: structure({
    ...idMembers,
    PolicyName: required(string({ min: 1, max: 256, pattern: '[ -~]+' })),
    PolicyType: enumeration(['StepScaling', POLICY_TYPE, 'PredictiveScaling']),
    TargetTrackingScalingPolicyConfiguration: tracking,
  }),
  permissions: onTarget,
  async handle(input, call: ScalingCall) {
    const {
      PolicyName: name,
      PolicyType = POLICY_TYPE,
      TargetTrackingScalingPolicyConfiguration: configuration,
    } = input
    const id = parseId(input, call)
    if (PolicyType !== POLICY_TYPE)
      throw validation(`Scalable dimension ${input.ScalableDimension} does not support ${PolicyType}.`)
    if (!configuration) throw validation('TargetTrackingScaling policy configuration must be specified')
    checkConfiguration(configuration, id)
    const changed = await changeTarget(id, call, target => {
      if (target.policy && target.policy.name !== name)
        throw validation('Only one TargetTrackingScaling policy for a given metric specification is allowed.')
      return { ...target, policy: { name, createdAt: target.policy?.createdAt ?? call.now, configuration } }
    })
    const { PolicyARN, Alarms } = describePolicy(changed, call)
    return { PolicyARN, Alarms }
  },
})

function checkConfiguration(configuration: Infer<typeof tracking>, id: TargetId): void {
  const { TargetValue, PredefinedMetricSpecification, CustomizedMetricSpecification } = configuration
  const dimension = `Scalable dimension ${wireId(id).ScalableDimension}`
  if (CustomizedMetricSpecification) throw validation(`${dimension} does not support CustomizedMetricSpecification.`)
  if (PredefinedMetricSpecification?.PredefinedMetricType !== metricOf(id))
    throw validation(`${dimension} only supports the following predefined metric types: ${metricOf(id)}`)
  if (TargetValue >= 10 && TargetValue <= 90) return
  const value = Number.isInteger(TargetValue) ? TargetValue.toFixed(1) : TargetValue
  throw validation(
    `For predefined metric type ${metricOf(id)}, target value must be between '10.0' and '90.0', but was '${value}'.`,
  )
}

export const deleteScalingPolicy = operation({
  name: 'DeleteScalingPolicy',
  kind: 'control',
  input: structure({ ...idMembers, PolicyName: required(text) }),
  permissions: onTarget,
  async handle(input, call: ScalingCall) {
    const id = parseId(input, call)
    await call.store.change(id, target => {
      if (target?.policy?.name !== input.PolicyName)
        throw notFound(`No scaling policy found for ${describeId(id)}, policy name: ${input.PolicyName}`)
      return { ...target, policy: undefined, lastScaling: undefined }
    })
    return {}
  },
})

export const describeScalingPolicies = operation({
  name: 'DescribeScalingPolicies',
  kind: 'control',
  input: structure({ ...listingMembers, ResourceId: text, PolicyNames: names }),
  permissions: on(anyResource),
  async handle(input, call: ScalingCall) {
    const targets = await call.store.targets(selection(input, call))
    const matching = targets.filter(({ policy }) => policy && isNamed(policy.name, input.PolicyNames))
    const { page, NextToken } = pageOf(matching, sortKey, input, PAGE_SIZE)
    return { ScalingPolicies: page.map(target => describePolicy(target, call)), NextToken }
  },
})

/** The alarms are only names, which tools store and activities mention. */
function describePolicy(target: ScalableTarget, call: ScalingCall) {
  const { name, createdAt, configuration } = target.policy!
  const alarms = ALARMS.filter(kind => kind !== 'AlarmLow' || !configuration.DisableScaleIn).map(kind =>
    alarmName(target, kind),
  )
  return {
    PolicyARN: `${partArn(target, 'scalingPolicy', call)}:policyName/${name}`,
    PolicyName: name,
    ...wireId(target),
    PolicyType: POLICY_TYPE,
    TargetTrackingScalingPolicyConfiguration: configuration,
    Alarms: alarms.map(AlarmName => ({
      AlarmName,
      AlarmARN: `arn:aws:cloudwatch:${call.region}:${call.account}:alarm:${AlarmName}`,
    })),
    CreationTime: createdAt / 1000,
  }
}
