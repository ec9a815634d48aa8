import { operation } from '../../../gateway/operation.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import type { TriggerRecord, TriggerState } from '../records.ts'
import { mappingExists, mappingInUse, mappingNotFound } from './errors.ts'
import { MAPPING_PATH, type TriggerCall } from './operation.ts'
import { toUpdate } from './permissions.ts'
import { changedSettings, checkTargets } from './settings.ts'
import { functionName, settings, uuid } from './shape.ts'
import { showTrigger } from './show.ts'

export const updateEventSourceMapping = operation({
  name: 'UpdateEventSourceMapping',
  kind: 'control',
  http: { method: 'PUT', path: MAPPING_PATH, status: 202 },
  input: structure({ ...settings, UUID: required(uuid), FunctionName: functionName }),
  permissions: toUpdate,
  async handle(input, call: TriggerCall) {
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
