import { required, structure } from '../../../gateway/shape/shape.ts'
import { triggerOperation } from './operation.ts'
import { changeTags, taggedResource, tagMap, withTags } from './tags.ts'

export const tagMapping = triggerOperation({
  name: 'TagResource',
  status: 204,
  input: structure({ Resource: taggedResource, Tags: required(tagMap) }),
  handle: ({ Resource, Tags }, call) => changeTags(Resource, call, tags => withTags(tags, Tags)),
})
