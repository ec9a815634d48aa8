import { required, structure } from '../../../gateway/shape/shape.ts'
import type { TriggerRecord, TriggerState } from '../records.ts'
import { mappingExists, mappingInUse, mappingNotFound } from './errors.ts'
import { triggerOperation } from './operation.ts'
import { changedSettings, checkTargets } from './settings.ts'
import { functionName, settings, uuid } from './shape.ts'
import { showTrigger } from './show.ts'

export const updateEventSourceMapping = triggerOperation({
  name: 'UpdateEventSourceMapping',
  status: 202,
  input: structure({ ...settings, UUID: required(uuid), FunctionName: functionName }),
  async handle(input, call) {
    const { UUID, FunctionName } = input
    await checkTargets(input, call)
    const changed = await call.triggers.change(UUID, current => {
      if (current.state !== 'Enabled' && current.state !== 'Disabled') throw mappingInUse()
      const enabled = input.Enabled ?? current.enabled
      return {
        ...current,
        functionName: FunctionName ?? current.functionName,
        enabled,
        state: nextState(current, enabled),
        changedAt: call.now(),
        settings: changedSettings(current.settings, input),
      }
    })
    if (!changed) throw mappingNotFound()
    if ('existing' in changed) throw mappingExists('', FunctionName ?? '', changed.existing)
    return showTrigger(changed, call)
  },
})

function nextState(current: TriggerRecord, enabled: boolean): TriggerState {
  if (enabled === current.enabled) return 'Updating'
  return enabled ? 'Enabling' : 'Disabling'
}
