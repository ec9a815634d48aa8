/** Tells the user about the parts of an undeleted table that are not in its record: triggers, scaling and regions. */
import { type Endpoint, hasCode } from '../transfer/endpoint.ts'
import { createInputOf, type TableDescription } from '../transfer/table-definition.ts'
import { readScaling } from '../transfer/table-scaling.ts'

/** The output of UndeleteTable. */
export type Undeleted = { TableDescription: TableDescription; FormerStreamArn?: string; WasGlobalTable: boolean }

type Trigger = { UUID: string; FunctionArn: string }

/** Returns the lines to print. Errors: FatalError. */
export async function whatIsLeft(endpoint: Endpoint, table: TableDescription, undeleted: Undeleted): Promise<string[]> {
  const { FormerStreamArn: former, WasGlobalTable } = undeleted
  const { LatestStreamArn: current } = table
  const triggers = former && current ? await triggerLines(endpoint, former, current).catch(unless('triggers')) : []
  return [
    ...(WasGlobalTable ? ['It was a global table, and is now a regional one. Add its other regions again.'] : []),
    ...(await scalingLines(endpoint, table).catch(unless('auto scaling'))),
    ...(current ? [`It has a new stream, ${current}.`] : []),
    ...triggers,
  ]
}

/** Scalable targets belong to the table's name, so they have outlived it unless somebody has deregistered them. */
async function scalingLines(endpoint: Endpoint, table: TableDescription): Promise<string[]> {
  if (createInputOf(table).BillingMode !== 'PROVISIONED') return []
  const targets = await readScaling(endpoint, table)
  if (targets.length === 0) return ['No auto scaling is registered for it.']
  return targets.map(({ IndexName, ScalableDimension, MinCapacity, MaxCapacity }) => {
    const subject = IndexName === undefined ? ScalableDimension : `${ScalableDimension} of ${IndexName}`
    return `Auto scaling keeps ${subject} between ${MinCapacity} and ${MaxCapacity}.`
  })
}

async function triggerLines(endpoint: Endpoint, former: string, current: string): Promise<string[]> {
  const renewed = new Set((await triggersOf(endpoint, current)).map(({ FunctionArn }) => FunctionArn))
  const left = (await triggersOf(endpoint, former)).filter(({ FunctionArn }) => !renewed.has(FunctionArn))
  if (left.length === 0) return []
  return [
    'These triggers read the old stream. Create them again for the new one, starting at TRIM_HORIZON:',
    ...left.map(({ UUID, FunctionArn }) => `  ${FunctionArn}   (aws lambda get-event-source-mapping --uuid ${UUID})`),
  ]
}

async function triggersOf(endpoint: Endpoint, stream: string): Promise<Trigger[]> {
  const triggers: Trigger[] = []
  let page: { EventSourceMappings?: Trigger[]; NextMarker?: string } = {}
  do {
    const query = new URLSearchParams({ EventSourceArn: stream, ...(page.NextMarker && { Marker: page.NextMarker }) })
    const path = `/2015-03-31/event-source-mappings/?${query}`
    page = await endpoint.call('ListEventSourceMappings', {}, { service: 'lambda', path })
    triggers.push(...(page.EventSourceMappings ?? []))
  } while (page.NextMarker)
  return triggers
}

/** The table is back, so a key that may not list something only gets a note. */
function unless(what: string): (error: unknown) => string[] {
  return error => {
    if (!hasCode(error, 'AccessDeniedException')) throw error
    return [`Check its ${what}, which this key may not list: ${error.reason}`]
  }
}
