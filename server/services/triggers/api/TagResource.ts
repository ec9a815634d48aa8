import { operation } from '../../../gateway/operation.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { TAGS_PATH, type TriggerCall } from './operation.ts'
import { onTrigger } from './permissions.ts'
import { changeTags, taggedResource, tagMap, withTags } from './tags.ts'

export const tagMapping = operation({
  name: 'TagResource',
  kind: 'control',
  http: { method: 'POST', path: TAGS_PATH, status: 204 },
  input: structure({ Resource: taggedResource, Tags: required(tagMap) }),
  permissions: onTrigger,
  handle: ({ Resource, Tags }, call: TriggerCall) => changeTags(Resource, call, tags => withTags(tags, Tags)),
})
