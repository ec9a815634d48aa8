import { structure } from '../../../gateway/shape/shape.ts'
import { mappingNotFound } from './errors.ts'
import { triggerOperation } from './operation.ts'
import { taggedMapping, taggedResource } from './tags.ts'

export const listTags = triggerOperation({
  name: 'ListTags',
  status: 200,
  input: structure({ Resource: taggedResource }),
  async handle({ Resource }, call) {
    const trigger = await call.triggers.read(taggedMapping(Resource, call))
    if (!trigger) throw mappingNotFound()
    return { Tags: Object.fromEntries((trigger.tags ?? []).map(({ Key, Value }) => [Key, Value])) }
  },
})
