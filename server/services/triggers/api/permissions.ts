/** The permissions of the Lambda API. */
import { accessDenied } from '../../../gateway/access/caller.ts'
import type { Permission, Resource } from '../../../gateway/access/permission.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import { requestTags } from '../../dynamodb/permissions/operations.ts'
import { functionArnOf, mappingArnOf, parseMappingArn, streamArnOf } from '../names.ts'
import type { TriggerRecord } from '../records.ts'
import { tagsOf } from './tags.ts'

export type TriggerInput = {
  UUID?: string
  Resource?: string
  EventSourceArn?: string
  FunctionName?: string
  Tags?: Record<string, string>
  TagKeys?: string[]
}

const STREAM_ACTIONS = ['dynamodb:DescribeStream', 'dynamodb:GetShardIterator', 'dynamodb:GetRecords']
const ANY_STREAM = { table: '*', label: '*' }

/** Returns the id of the trigger that a request addresses, if it does. */
export function triggerIdOf({ UUID, Resource = '' }: TriggerInput): string | undefined {
  return UUID ?? parseMappingArn(Resource)?.id
}

/**
 * Functions have no execution role, so whoever directs a stream to a function must be allowed to read that stream.
 * `trigger` is the one that the input names, if the caller's account has it.
 */
export function triggerPermissions(
  operation: string,
  input: TriggerInput,
  resources: Resources,
  trigger: TriggerRecord | undefined,
): Permission[] {
  const functionName = input.FunctionName ?? trigger?.functionName
  const tagKeys = input.Tags || input.TagKeys ? requestTags(tagsOf(input.Tags), input.TagKeys) : undefined
  const own: Permission = {
    action: `lambda:${operation}`,
    resource: resourceOf(input, resources, trigger),
    keys: {
      get: key =>
        key === 'lambda:functionarn' ? functionName && functionArnOf(resources, functionName) : tagKeys?.get(key),
    },
  }
  const reading = (arn: string) => STREAM_ACTIONS.map(action => ({ action, resource: resources.stream(arn) }))
  switch (operation) {
    case 'CreateEventSourceMapping': {
      // The new mapping has no id yet, so the policy must allow tagging any mapping.
      const tagging = { ...own, action: 'lambda:TagResource', resource: { arn: mappingArnOf(resources, '*') } }
      return [own, ...(tagsOf(input.Tags).length > 0 ? [tagging] : []), ...reading(input.EventSourceArn ?? '*')]
    }
    case 'UpdateEventSourceMapping':
      return [own, ...reading(streamArnOf(resources, trigger ?? ANY_STREAM))]
    case 'GetEventSourceMapping':
    case 'DeleteEventSourceMapping':
    case 'ListEventSourceMappings':
    case 'ListTags':
    case 'TagResource':
    case 'UntagResource':
      return [own]
    default:
      throw accessDenied(`No policy can allow the operation ${operation}`)
  }
}

function resourceOf({ UUID, Resource }: TriggerInput, resources: Resources, trigger?: TriggerRecord): Resource {
  const arn = UUID === undefined ? Resource : mappingArnOf(resources, UUID)
  if (arn === undefined) return { arn: '*' }
  const isOwn = trigger && arn === mappingArnOf(resources, trigger.id)
  return { arn, account: parseMappingArn(arn)?.account, tags: isOwn ? trigger.tags : undefined }
}
