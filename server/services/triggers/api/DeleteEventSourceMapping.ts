import { required, structure } from '../../../gateway/shape/shape.ts'
import { mappingInUse, mappingNotFound } from './errors.ts'
import { triggerOperation } from './operation.ts'
import { uuid } from './shape.ts'
import { showTrigger } from './show.ts'

export const deleteEventSourceMapping = triggerOperation({
  name: 'DeleteEventSourceMapping',
  status: 202,
  input: structure({ UUID: required(uuid) }),
  async handle({ UUID }, call) {
    const deleted = await call.triggers.change(UUID, current => {
      if (current.state === 'Deleting') throw mappingInUse()
      return { ...current, enabled: false, state: 'Deleting', changedAt: call.now() }
    })
    if (!deleted) throw mappingNotFound()
    if ('existing' in deleted) throw mappingInUse()
    return showTrigger(deleted, call)
  },
})
