/** The operations on the tags of scalable targets. */

import { validation } from '../../../data/model/errors.ts'
import type { Tag } from '../../../data/model/table.ts'
import { list, map, required, string, structure } from '../../../gateway/shape/shape.ts'
import { type ScalableTarget, targetArn } from '../records.ts'
import { changeTarget, type ScalingCall, scalingOperation } from './operation.ts'

const MAX_TAGS = 50

const ResourceARN = required(string({ min: 1, max: 1011 }))
const tagKey = string({ min: 1, max: 128 })
export const tagMap = map(string({ max: 256 }), { keys: tagKey, max: 200 })

export const tagResource = scalingOperation({
  name: 'TagResource',
  input: structure({ ResourceARN, Tags: required(tagMap) }),
  async handle({ ResourceARN, Tags }, call) {
    await changeTarget(await tagged(ResourceARN, call), call, target => ({
      ...target,
      tags: withTags(target.tags, Tags),
    }))
    return {}
  },
})

export const untagResource = scalingOperation({
  name: 'UntagResource',
  input: structure({ ResourceARN, TagKeys: required(list(tagKey, { max: 200 })) }),
  async handle({ ResourceARN, TagKeys }, call) {
    checkKeys(TagKeys)
    await changeTarget(await tagged(ResourceARN, call), call, target => ({
      ...target,
      tags: target.tags.filter(({ Key }) => !TagKeys.includes(Key)),
    }))
    return {}
  },
})

export const listTagsForResource = scalingOperation({
  name: 'ListTagsForResource',
  input: structure({ ResourceARN }),
  async handle({ ResourceARN }, call) {
    const { tags } = await tagged(ResourceARN, call)
    return { Tags: Object.fromEntries(tags.map(({ Key, Value }) => [Key, Value])) }
  },
})

/** Finds only targets of the caller's account and region. */
export async function findByArn(arn: string, call: ScalingCall): Promise<ScalableTarget | undefined> {
  const prefix = targetArn(call, '')
  return arn.startsWith(prefix) ? (await call.store.targets([arn.slice(prefix.length)]))[0] : undefined
}

async function tagged(arn: string, call: ScalingCall): Promise<ScalableTarget> {
  const target = await findByArn(arn, call)
  if (!target) throw validation('Access Denied')
  return target
}

/** Errors: ValidationException. */
export function withTags(tags: Tag[], added: Record<string, string>): Tag[] {
  checkKeys(Object.keys(added))
  const merged = [...tags.filter(({ Key }) => !Object.hasOwn(added, Key)), ...tagList(added)]
  if (merged.length > MAX_TAGS) throw validation(`The resultant tag set must not have more than ${MAX_TAGS} user tags.`)
  return merged
}

export function tagList(tags: Record<string, string>): Tag[] {
  return Object.entries(tags).map(([Key, Value]) => ({ Key, Value }))
}

function checkKeys(keys: string[]): void {
  if (keys.some(key => /^aws:/i.test(key)))
    throw validation('Caller is an end user and not allowed to mutate system tags')
}
