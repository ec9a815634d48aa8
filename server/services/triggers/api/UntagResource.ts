import { operation } from '../../../gateway/operation.ts'
import { list, required, structure } from '../../../gateway/shape/shape.ts'
import { TAGS_PATH, type TriggerCall } from './operation.ts'
import { onTrigger } from './permissions.ts'
import { changeTags, taggedResource, tagKey } from './tags.ts'

export const untagMapping = operation({
  name: 'UntagResource',
  kind: 'control',
  http: { method: 'DELETE', path: TAGS_PATH, status: 204 },
  input: structure({ Resource: taggedResource, TagKeys: required(list(tagKey)) }),
  permissions: onTrigger,
  handle: ({ Resource, TagKeys }, call: TriggerCall) =>
    changeTags(Resource, call, tags => tags.filter(({ Key }) => !TagKeys.includes(Key))),
})
