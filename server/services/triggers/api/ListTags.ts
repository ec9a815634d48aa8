import { operation } from '../../../gateway/operation.ts'
import { structure } from '../../../gateway/shape/shape.ts'
import { mappingNotFound } from './errors.ts'
import { TAGS_PATH, type TriggerCall } from './operation.ts'
import { onTrigger } from './permissions.ts'
import { taggedMapping, taggedResource } from './tags.ts'

export const listTags = operation({
  name: 'ListTags',
  kind: 'control',
  http: { method: 'GET', path: TAGS_PATH },
  input: structure({ Resource: taggedResource }),
  permissions: onTrigger,
  async handle({ Resource }, call: TriggerCall) {
    const trigger = await call.triggers.read(taggedMapping(Resource, call))
    if (!trigger) throw mappingNotFound()
    return { Tags: Object.fromEntries((trigger.tags ?? []).map(({ Key, Value }) => [Key, Value])) }
  },
})
