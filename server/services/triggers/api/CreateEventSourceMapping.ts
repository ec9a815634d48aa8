import { parseArn } from '../../../data/model/arn.ts'
import { operation } from '../../../gateway/operation.ts'
import { enumeration, required, string, structure, timestamp } from '../../../gateway/shape/shape.ts'
import { invalidValue, mappingExists } from './errors.ts'
import { MAPPINGS_PATH, type TriggerCall } from './operation.ts'
import { toCreate } from './permissions.ts'
import { changedSettings, checkTargets, DEFAULTS } from './settings.ts'
import { functionName, settings } from './shape.ts'
import { showTrigger } from './show.ts'
import { tagMap, withTags } from './tags.ts'

const STREAM = /^table\/([a-zA-Z0-9_.-]{3,255})\/stream\/([^/]+)$/

export const createEventSourceMapping = operation({
  name: 'CreateEventSourceMapping',
  kind: 'control',
  http: { method: 'POST', path: MAPPINGS_PATH, status: 202 },
  input: structure({
    ...settings,
    EventSourceArn: string({ max: 1024 }),
    FunctionName: required(functionName),
    StartingPosition: enumeration(['TRIM_HORIZON', 'LATEST', 'AT_TIMESTAMP']),
    // This member is Tavola's extension. AWS allows no starting time for the streams of tables.
    NotBefore: timestamp(),
    Tags: tagMap,
  }),
  permissions: toCreate,
  async handle(input, call: TriggerCall) {
    const { EventSourceArn = '', FunctionName, StartingPosition, NotBefore, Enabled = true } = input
    if (StartingPosition === undefined)
      throw invalidValue(
        "1 validation error detected: Value null at 'startingPosition' failed to satisfy constraint: Member must not be null.",
      )
    if (StartingPosition === 'AT_TIMESTAMP')
      throw invalidValue('Unsupported starting position for event source: AT_TIMESTAMP.')
    if (NotBefore !== undefined && StartingPosition !== 'TRIM_HORIZON')
      throw invalidValue('NotBefore needs the starting position TRIM_HORIZON.')
    const stream = streamOf(EventSourceArn, call)
    await checkTargets(input, call)
    const chosen = changedSettings({ ...DEFAULTS, startingPosition: StartingPosition }, input)
    call.meter.touched(stream.table)
    const { label, table } = stream
    const created = await call.triggers.create({
      table: table.name,
      label,
      functionName: FunctionName,
      enabled: Enabled,
      settings: chosen,
      notBefore: NotBefore === undefined ? undefined : Math.round(NotBefore * 1000),
      tags: withTags([], input.Tags),
    })
    if ('existing' in created) throw mappingExists(EventSourceArn, FunctionName, created.existing)
    return showTrigger(created, call)
  },
})

function streamOf(arn: string, call: TriggerCall) {
  const { region, account, resource } = parseArn(arn) ?? { region: '', account: '', resource: '' }
  const [, table, label] = STREAM.exec(resource) ?? []
  if (table === undefined || region !== call.region || account !== call.account)
    throw invalidValue('Unrecognized event source.')
  const stream = call.streams.find(table, label!)
  if (!stream) throw invalidValue(`Stream not found: ${arn}`)
  return stream
}
