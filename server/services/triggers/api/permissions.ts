/** The permissions of the Lambda API. */

import type { Permission, Resource } from '../../../gateway/access/permission.ts'
import type { Permissions } from '../../../gateway/operation.ts'
import { requestTags } from '../../../gateway/permissions/declare.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import { functionArnOf, mappingArnOf, parseMappingArn, streamArnOf } from '../names.ts'
import type { TriggerRecord } from '../records.ts'
import type { TriggerCall } from './operation.ts'
import { tagsOf } from './tags.ts'

type TriggerInput = {
  UUID?: string
  Resource?: string
  EventSourceArn?: string
  FunctionName?: string
  Tags?: Record<string, string>
  TagKeys?: string[]
}

const STREAM_ACTIONS = ['dynamodb:DescribeStream', 'dynamodb:GetShardIterator', 'dynamodb:GetRecords']
const ANY_STREAM = { table: '*', label: '*' }

type Further = (own: Permission, input: TriggerInput, resources: Resources, trigger?: TriggerRecord) => Permission[]

export const onTrigger = permissionsWith(() => [])

/** The new mapping has no id yet, so the policy must allow tagging any mapping. */
export const toCreate = permissionsWith((own, { Tags, EventSourceArn = '*' }, resources) => {
  const tagging = { ...own, action: 'lambda:TagResource', resource: { arn: mappingArnOf(resources, '*') } }
  return [...(tagsOf(Tags).length > 0 ? [tagging] : []), ...reading(EventSourceArn, resources)]
})

export const toUpdate = permissionsWith((_own, _input, resources, trigger) =>
  reading(streamArnOf(resources, trigger ?? ANY_STREAM), resources),
)

function permissionsWith(further: Further) {
  return {
    async lookUp(input: TriggerInput, call: TriggerCall): Promise<Permissions<unknown>> {
      // A policy can depend on the trigger's tags, so a cache that lags must not decide.
      const id = input.UUID ?? parseMappingArn(input.Resource ?? '')?.id
      const trigger = id === undefined ? undefined : await call.triggers.read(id)
      const functionName = input.FunctionName ?? trigger?.functionName
      const tagKeys = input.Tags || input.TagKeys ? requestTags(tagsOf(input.Tags), input.TagKeys) : undefined
      const get = (key: string) =>
        key === 'lambda:functionarn' ? functionName && functionArnOf(call, functionName) : tagKeys?.get(key)
      return (_, resources, action) => {
        const own = { action, resource: resourceOf(input, resources, trigger), keys: { get } }
        return [own, ...further(own, input, resources, trigger)]
      }
    },
  }
}

/** Functions have no execution role, so whoever directs a stream to a function must be allowed to read that stream. */
function reading(arn: string, resources: Resources): Permission[] {
  return STREAM_ACTIONS.map(action => ({ action, resource: resources.stream(arn) }))
}

function resourceOf({ UUID, Resource }: TriggerInput, resources: Resources, trigger?: TriggerRecord): Resource {
  const arn = UUID === undefined ? Resource : mappingArnOf(resources, UUID)
  if (arn === undefined) return { arn: '*' }
  const isOwn = trigger && arn === mappingArnOf(resources, trigger.id)
  return { arn, account: parseMappingArn(arn)?.account, tags: isOwn ? trigger.tags : undefined }
}
