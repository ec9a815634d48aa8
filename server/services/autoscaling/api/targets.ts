/** The operations on scalable targets. */

import { service, validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { anyResource, on } from '../../../gateway/permissions/declare.ts'
import { boolean, integer, structure } from '../../../gateway/shape/shape.ts'
import { digestOf, type ScalableTarget, type TargetId, targetArn, wireId } from '../records.ts'
import { listingMembers, names, pageOf, selection, sortKey } from './listing.ts'
import type { ScalingCall } from './operation.ts'
import { checkBounds, describeId, findTarget, idMembers, notFound, parseId, text } from './operation.ts'
import { onTarget, toRegister } from './permissions.ts'
import { tagMap, withTags } from './tags.ts'

const MAX_TARGETS = 5000
const ROLE =
  'role/aws-service-role/dynamodb.application-autoscaling.amazonaws.com/AWSServiceRoleForApplicationAutoScaling_DynamoDBTable'

export const registerScalableTarget = operation({
  name: 'RegisterScalableTarget',
  kind: 'control',
  input: structure({
    ...idMembers,
    MinCapacity: integer(),
    MaxCapacity: integer(),
    RoleARN: text,
    SuspendedState: structure({
      DynamicScalingInSuspended: boolean(),
      DynamicScalingOutSuspended: boolean(),
      ScheduledScalingSuspended: boolean(),
    }),
    Tags: tagMap,
  }),
  permissions: toRegister,
  async handle(input, call: ScalingCall) {
    const id = parseId(input, call)
    await checkScalable(id, call)
    if (!(await findTarget(id, call)) && (await call.store.count()) >= MAX_TARGETS)
      throw service('LimitExceededException', `An account can have at most ${MAX_TARGETS} scalable targets`)
    await call.store.change(id, current => {
      const { MinCapacity: min = current?.min, MaxCapacity: max = current?.max, Tags = {} } = input
      if (min === undefined || max === undefined)
        throw validation('MinCapacity and MaxCapacity are required to register a new scalable target')
      checkBounds(min, max)
      if (current && Object.keys(Tags).length > 0)
        throw validation(
          'The scalable target that you tried to tag already exists. To update tags on an existing scalable target, use the TagResource API.',
        )
      const flag = (name: keyof ScalableTarget['suspended']) =>
        input.SuspendedState?.[name] ?? current?.suspended[name] ?? false
      const suspended = {
        DynamicScalingInSuspended: flag('DynamicScalingInSuspended'),
        DynamicScalingOutSuspended: flag('DynamicScalingOutSuspended'),
        ScheduledScalingSuspended: flag('ScheduledScalingSuspended'),
      }
      const base = current ?? {
        ...id,
        uuid: call.database.uuid(),
        createdAt: call.now,
        tags: withTags([], Tags),
        actions: [],
      }
      return { ...base, min, max, suspended }
    })
    return { ScalableTargetARN: targetArn(call, digestOf(id)) }
  },
})

async function checkScalable(id: TargetId, { database }: ScalingCall): Promise<void> {
  const table = await database.tables.latest(id.table)
  if (!table) throw validation(`DynamoDB table does not exist: ${wireId(id).ResourceId}`)
  if (id.index !== undefined && !table.globalIndexes.some(({ name, vector }) => name === id.index && !vector))
    throw validation(`DynamoDB index does not exist: ${wireId(id).ResourceId}`)
  if (table.billingMode === 'PAY_PER_REQUEST')
    throw validation('Validation failed for scalable target. Reason: PAY_PER_REQUEST table mode is not scalable.')
}

export const deregisterScalableTarget = operation({
  name: 'DeregisterScalableTarget',
  kind: 'control',
  input: structure(idMembers),
  permissions: onTarget,
  async handle(input, call: ScalingCall) {
    const id = parseId(input, call)
    await call.store.change(id, current => {
      if (!current) throw notFound(`No scalable target found for ${describeId(id)}`)
      return undefined
    })
    return {}
  },
})

export const describeScalableTargets = operation({
  name: 'DescribeScalableTargets',
  kind: 'control',
  input: structure({ ...listingMembers, ResourceIds: names }),
  permissions: on(anyResource),
  async handle(input, call: ScalingCall) {
    const { page, NextToken } = pageOf(await call.store.targets(selection(input, call, 'resource IDs')), sortKey, input)
    const ScalableTargets = page.map(target => ({
      ...wireId(target),
      MinCapacity: target.min,
      MaxCapacity: target.max,
      RoleARN: `arn:aws:iam::${call.account}:${ROLE}`,
      CreationTime: target.createdAt / 1000,
      SuspendedState: target.suspended,
      ScalableTargetARN: targetArn(call, digestOf(target)),
    }))
    return { ScalableTargets, NextToken }
  },
})
