import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { list, required, string, structure } from '../../../gateway/shape/shape.ts'
import { changeTags, checkTags, taggedArn, tagPermissions } from './tags.ts'

/** Unknown keys are ignored. */
export const untagResource = operation({
  name: 'UntagResource',
  kind: 'table',
  input: structure({
    ResourceArn: taggedArn,
    TagKeys: required(list(string())),
  }),
  permissions: tagPermissions,
  async handle({ ResourceArn, TagKeys }, call) {
    if (TagKeys.length === 0) throw validation('Atleast one Tag Key needs to be provided as Input.')
    checkTags(TagKeys.map(Key => ({ Key })))
    const gone = new Set(TagKeys)
    await changeTags(call, ResourceArn, present => present.filter(tag => !gone.has(tag.Key)))
    return undefined
  },
})
