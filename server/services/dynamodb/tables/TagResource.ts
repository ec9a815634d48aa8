import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { tags } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { changeTags, checkTags, mergeTags, taggedArn, tagPermissions } from './tags.ts'

export const tagResource = operation({
  name: 'TagResource',
  kind: 'table',
  input: structure({ ResourceArn: taggedArn, Tags: required(tags) }),
  permissions: tagPermissions,
  async handle({ ResourceArn, Tags }, call) {
    if (Tags.length === 0) throw validation('Atleast one Tag needs to be provided as Input.')
    checkTags(Tags)
    await changeTags(call, ResourceArn, present => mergeTags(present, Tags))
    return undefined
  },
})
