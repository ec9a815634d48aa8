import { operation } from '../../../gateway/operation.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { mappingNotFound } from './errors.ts'
import { MAPPING_PATH, type TriggerCall } from './operation.ts'
import { onTrigger } from './permissions.ts'
import { uuid } from './shape.ts'
import { showTrigger } from './show.ts'

export const getEventSourceMapping = operation({
  name: 'GetEventSourceMapping',
  kind: 'control',
  http: { method: 'GET', path: MAPPING_PATH },
  input: structure({ UUID: required(uuid) }),
  permissions: onTrigger,
  async handle({ UUID }, call: TriggerCall) {
    const trigger = call.triggers.find(UUID)
    if (!trigger) throw mappingNotFound()
    return showTrigger(trigger, call)
  },
})
