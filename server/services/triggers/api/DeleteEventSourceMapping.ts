import { operation } from '../../../gateway/operation.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { mappingInUse, mappingNotFound } from './errors.ts'
import { MAPPING_PATH, type TriggerCall } from './operation.ts'
import { onTrigger } from './permissions.ts'
import { uuid } from './shape.ts'
import { showTrigger } from './show.ts'

export const deleteEventSourceMapping = operation({
  name: 'DeleteEventSourceMapping',
  kind: 'control',
  http: { method: 'DELETE', path: MAPPING_PATH, status: 202 },
  input: structure({ UUID: required(uuid) }),
  permissions: onTrigger,
  async handle({ UUID }, call: TriggerCall) {
    const deleted = await call.triggers.change(UUID, current => {
      if (current.state === 'Deleting') throw mappingInUse()
      return { ...current, enabled: false, state: 'Deleting', changedAt: call.now() }
    })
    if (!deleted) throw mappingNotFound()
    if ('existing' in deleted) throw mappingInUse()
    return showTrigger(deleted, call)
  },
})
