import { operation } from '../../../gateway/operation.ts'
import { integer, string, structure } from '../../../gateway/shape/shape.ts'
import { functionArnOf, streamArnOf } from '../names.ts'
import { MAPPINGS_PATH, type TriggerCall } from './operation.ts'
import { onTrigger } from './permissions.ts'
import { functionName } from './shape.ts'
import { showTrigger } from './show.ts'

const PAGE = 100

/** The marker is the last id of the page before. */
export const listEventSourceMappings = operation({
  name: 'ListEventSourceMappings',
  kind: 'control',
  http: { method: 'GET', path: MAPPINGS_PATH },
  input: structure({
    EventSourceArn: string({ max: 1024 }),
    FunctionName: functionName,
    Marker: string({ max: 1024 }),
    MaxItems: integer({ min: 1, max: 10_000 }),
  }),
  permissions: onTrigger,
  async handle({ EventSourceArn, FunctionName, Marker = '', MaxItems = PAGE }, call: TriggerCall) {
    const functionArn = FunctionName && functionArnOf(call, FunctionName)
    const found = call.triggers
      .list()
      .filter(trigger => !EventSourceArn || streamArnOf(call, trigger) === EventSourceArn)
      .filter(trigger => !functionArn || functionArnOf(call, trigger.functionName) === functionArn)
      .filter(({ id }) => id > Marker)
    const page = found.slice(0, Math.min(MaxItems, PAGE))
    return {
      EventSourceMappings: await Promise.all(page.map(trigger => showTrigger(trigger, call))),
      NextMarker: found.length > page.length ? page.at(-1)!.id : undefined,
    }
  },
})
