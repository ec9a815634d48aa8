import { list, required, structure } from '../../../gateway/shape/shape.ts'
import { triggerOperation } from './operation.ts'
import { changeTags, taggedResource, tagKey } from './tags.ts'

export const untagMapping = triggerOperation({
  name: 'UntagResource',
  status: 204,
  input: structure({ Resource: taggedResource, TagKeys: required(list(tagKey)) }),
  handle: ({ Resource, TagKeys }, call) =>
    changeTags(Resource, call, tags => tags.filter(({ Key }) => !TagKeys.includes(Key))),
})
