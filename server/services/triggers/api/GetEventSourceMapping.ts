import { required, structure } from '../../../gateway/shape/shape.ts'
import { mappingNotFound } from './errors.ts'
import { triggerOperation } from './operation.ts'
import { uuid } from './shape.ts'
import { showTrigger } from './show.ts'

export const getEventSourceMapping = triggerOperation({
  name: 'GetEventSourceMapping',
  status: 200,
  input: structure({ UUID: required(uuid) }),
  async handle({ UUID }, call) {
    const trigger = call.triggers.find(UUID)
    if (!trigger) throw mappingNotFound()
    return showTrigger(trigger, call)
  },
})
