/** The operations on the tags of scalable targets. */

import { service, validation } from '../../../data/model/errors.ts'
import type { Tag } from '../../../data/model/table.ts'
import { operation } from '../../../gateway/operation.ts'
import { list, map, required, string, structure } from '../../../gateway/shape/shape.ts'
import { type ScalableTarget, targetArn } from '../records.ts'
import type { ScalingCall } from './operation.ts'
import { changeTarget, findByArn, tagList } from './operation.ts'
import { onTarget } from './permissions.ts'

const MAX_TAGS = 50

const ResourceARN = required(string({ min: 1, max: 1011 }))
const tagKey = string({ min: 1, max: 128 })
export const tagMap = map(string({ max: 256 }), { keys: tagKey, max: 200 })

export const tagResource = operation({
  name: 'TagResource',
  kind: 'control',
  input: structure({ ResourceARN, Tags: required(tagMap) }),
  permissions: onTarget,
  async handle({ ResourceARN, Tags }, call: ScalingCall) {
    await changeTarget(await tagged(ResourceARN, call), call, target => ({
      ...target,
      tags: withTags(target.tags, Tags),
    }))
    return {}
  },
})

export const untagResource = operation({
  name: 'UntagResource',
  kind: 'control',
  input: structure({ ResourceARN, TagKeys: required(list(tagKey, { max: 200 })) }),
  permissions: onTarget,
  async handle({ ResourceARN, TagKeys }, call: ScalingCall) {
    checkKeys(TagKeys)
    await changeTarget(await tagged(ResourceARN, call), call, target => ({
      ...target,
      tags: target.tags.filter(({ Key }) => !TagKeys.includes(Key)),
    }))
    return {}
  },
})

export const listTagsForResource = operation({
  name: 'ListTagsForResource',
  kind: 'control',
  input: structure({ ResourceARN }),
  permissions: onTarget,
  async handle({ ResourceARN }, call: ScalingCall) {
    const { tags } = await tagged(ResourceARN, call)
    return { Tags: Object.fromEntries(tags.map(({ Key, Value }) => [Key, Value])) }
  },
})

async function tagged(arn: string, call: ScalingCall): Promise<ScalableTarget> {
  const target = await findByArn(arn, call)
  if (target) return target
  if (arn.startsWith(targetArn(call, ''))) throw service('ResourceNotFoundException', 'Scalable Target not found')
  throw validation('Access Denied')
}

/** Errors: ValidationException. */
export function withTags(tags: Tag[], added: Record<string, string>): Tag[] {
  checkKeys(Object.keys(added))
  const merged = [...tags.filter(({ Key }) => !Object.hasOwn(added, Key)), ...tagList(added)]
  if (merged.length > MAX_TAGS) throw validation(`The resultant tag set must not have more than ${MAX_TAGS} user tags.`)
  return merged
}

function checkKeys(keys: string[]): void {
  if (keys.some(key => /^aws:/i.test(key)))
    throw validation('Caller is an end user and not allowed to mutate system tags')
}
