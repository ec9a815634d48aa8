/** The triggers of a table's stream, which are event source mappings of the Lambda API. */
import { useState } from 'preact/hooks'
import { figuresOf, readActivity, untilMeasured } from '../../api/activity.ts'
import type { Client } from '../../api/client.ts'
import { duration, number } from '../../model/format.ts'
import { Checkbox, Input, LiveSwitch, Select } from '../../ui/controls.tsx'
import { RequestButton } from '../../ui/dialog.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Badge, Card, Grid, State } from '../../ui/layout.tsx'
import type { TabProps } from '../../ui/tab-props.ts'
import { UnitsField } from '../../ui/table-fields.tsx'
import { NoStream, POSITIONS } from './stream.tsx'

const PROBLEM = /^PROBLEM: /
const LAG = 'lag:'
const INTERVAL_MS = 2000
const LAG_INTERVAL_MS = 5000
const MAPPINGS = '/2015-03-31/event-source-mappings'

type Trigger = {
  UUID: string
  FunctionArn: string
  State: string
  BatchSize: number
  LastProcessingResult: string
  FilteredRecords?: number
}

export function TriggersTab(props: TabProps) {
  return props.table.LatestStreamArn ? <Triggers {...props} /> : <NoStream {...props} />
}

function Triggers({ table }: TabProps) {
  const client = useClient()
  const EventSourceArn = table.LatestStreamArn!
  const [isLive, setLive] = useState(true)
  const triggers = useLoad(() => listTriggers(client, EventSourceArn), [EventSourceArn], isLive && INTERVAL_MS)
  const hasTriggers = Boolean(triggers.data?.length)
  const activity = useLoad(
    async () => (hasTriggers ? readActivity(client) : undefined),
    [hasTriggers],
    latest => isLive && (untilMeasured(latest!) || LAG_INTERVAL_MS),
  )
  function lagOf(trigger: Trigger): string {
    const figures = figuresOf(activity.data, table.TableName)
    if (!figures || trigger.State !== 'Enabled') return '–'
    return duration(figures[LAG + trigger.UUID] ?? 0)
  }
  const actions = (
    <>
      <LiveSwitch isLive={isLive} onChange={setLive} />
      <RequestButton
        title="Create trigger"
        verb="Create"
        look="primary"
        onDone={triggers.reload}
        operation={input => client.request(MAPPINGS, { method: 'POST', service: 'lambda', input })}
        input={({ target, position, batch }) => ({
          EventSourceArn,
          FunctionName: target,
          StartingPosition: position,
          BatchSize: Number(batch),
        })}
      >
        <Input
          label="Target"
          name="target"
          required
          hint="A function name or ARN, or a URL that the server is allowed to call."
        />
        <Select label="Start from" name="position" options={POSITIONS} />
        <UnitsField label="Batch size" name="batch" initial={100} />
      </RequestButton>
    </>
  )
  return (
    <Card title="Triggers" note="A trigger calls its target with batches of changes." actions={actions}>
      <Await loaded={triggers}>
        {rows => (
          <Grid
            label="Triggers"
            rows={rows}
            rowKey={trigger => trigger.UUID}
            empty="This stream has no triggers."
            columns={[
              ['Target', targetOf],
              ['State', trigger => <TriggerState trigger={trigger} />],
              ['Lag', lagOf, 'right'],
              [
                'Filtered out',
                ({ FilteredRecords }) => (FilteredRecords === undefined ? '–' : number(FilteredRecords)),
                'right',
              ],
              ['Last result', trigger => <p class="wrap">{trigger.LastProcessingResult.replace(PROBLEM, '')}</p>],
              ['Actions', trigger => <TriggerActions trigger={trigger} onDone={triggers.reload} />, 'right'],
            ]}
          />
        )}
      </Await>
    </Card>
  )
}

/** The Lambda API calls a trigger enabled even if all its calls fail. */
function TriggerState({ trigger }: { trigger: Trigger }) {
  const isFailing = trigger.State === 'Enabled' && PROBLEM.test(trigger.LastProcessingResult)
  return isFailing ? <Badge tone="bad">Failing</Badge> : <State state={trigger.State} />
}

function TriggerActions({ trigger, onDone }: { trigger: Trigger; onDone(): void }) {
  const client = useClient()
  const send = (method: string, input?: object) =>
    client.request(`${MAPPINGS}/${trigger.UUID}`, { method, service: 'lambda', input })
  return (
    <>
      <RequestButton
        label="Edit"
        title="Edit trigger"
        look="link"
        operation={input => send('PUT', input)}
        onDone={onDone}
        input={({ enabled, batch }) => ({ Enabled: Boolean(enabled), BatchSize: Number(batch) })}
      >
        <Checkbox label="Enabled" name="enabled" defaultChecked={!trigger.State.startsWith('Disabl')} />
        <UnitsField label="Batch size" name="batch" initial={trigger.BatchSize} />
      </RequestButton>
      <RequestButton
        label="Delete"
        title="Delete trigger"
        verb="Delete"
        look="link"
        isDestructive
        operation={() => send('DELETE')}
        input={() => ({})}
        onDone={onDone}
      >
        <p>{targetOf(trigger)} will receive no more changes.</p>
      </RequestButton>
    </>
  )
}

/** Returns a function's name without the rest of its ARN. */
function targetOf({ FunctionArn }: Trigger): string {
  return FunctionArn.replace(/^(arn:[\w:-]*)?\d{12}:function:/, '')
}

async function listTriggers(client: Client, EventSourceArn: string, Marker?: string): Promise<Trigger[]> {
  const page = await client.request<{ EventSourceMappings: Trigger[]; NextMarker?: string }>(MAPPINGS, {
    service: 'lambda',
    query: { EventSourceArn, Marker },
  })
  return [
    ...page.EventSourceMappings,
    ...(page.NextMarker ? await listTriggers(client, EventSourceArn, page.NextMarker) : []),
  ]
}
