/** Shows the changes of a table as they happen. */
import { useMemo, useState } from 'preact/hooks'
import { KEPT_RECORDS, StreamReader, type StreamRecord } from '../../api/stream-reader.ts'
import { dateTime, shortened } from '../../model/format.ts'
import { streamInput } from '../../model/table-requests.ts'
import { keyText } from '../../model/values.ts'
import { Button, LiveSwitch, Select } from '../../ui/controls.tsx'
import { Dialog, RequestButton } from '../../ui/dialog.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Card, Code, Empty, Grid, State } from '../../ui/layout.tsx'
import type { TabProps } from '../../ui/tab-props.ts'
import { STREAM_VIEWS } from '../../ui/table-fields.tsx'
import { Changes } from '../items/changes.tsx'

export const POSITIONS = { LATEST: 'Now', TRIM_HORIZON: 'Oldest record' }

export function StreamTab({ table, onChange }: TabProps) {
  return table.StreamSpecification ? (
    <LiveChanges arn={table.LatestStreamArn!} />
  ) : (
    <NoStream table={table} onChange={onChange} />
  )
}

export function NoStream({ table: { TableName }, onChange }: TabProps) {
  return (
    <div class="card">
      <Empty
        title="The stream is off"
        note="A stream keeps every change for 24 hours. The live view and triggers read it."
      >
        <RequestButton
          title="Turn on the stream"
          verb="Turn on"
          look="primary"
          operation="UpdateTable"
          input={values => ({ TableName, StreamSpecification: streamInput(values) })}
          onDone={onChange}
        >
          <Select label="Record" name="stream" options={STREAM_VIEWS} />
        </RequestButton>
      </Empty>
    </div>
  )
}

function LiveChanges({ arn }: { arn: string }) {
  const client = useClient()
  const [isLive, setLive] = useState(true)
  const [start, setStart] = useState({ position: 'LATEST' })
  const [opened, setOpened] = useState<StreamRecord>()
  const reader = useMemo(() => new StreamReader(client, arn, start.position), [client, arn, start])
  const records = useLoad(() => reader.read(), [reader], isLive && 1000)
  const actions = (
    <>
      <Select label="From" options={POSITIONS} onSelect={position => setStart({ position })} />
      <Button onClick={() => setStart({ ...start })}>Restart</Button>
      <LiveSwitch isLive={isLive} onChange={setLive} />
    </>
  )
  return (
    <Card title="Changes" note={`The latest ${KEPT_RECORDS} changes, newest first.`} actions={actions}>
      <Await loaded={records}>
        {rows => (
          <Grid
            label="Changes"
            rows={rows}
            rowKey={record => record.eventID}
            empty="Waiting for changes…"
            columns={[
              ['Time', ({ dynamodb }) => dateTime(dynamodb.ApproximateCreationDateTime)],
              ['Event', record => <State state={record.userIdentity ? 'EXPIRED' : record.eventName} />],
              [
                'Key',
                record => (
                  <Button class="link" onClick={() => setOpened(record)}>
                    {shortened(keyText(record.dynamodb.Keys), 80)}
                  </Button>
                ),
              ],
              [
                'Attributes',
                ({ dynamodb: { Keys, OldImage, NewImage } }) => (
                  <Changes before={OldImage ?? Keys} after={NewImage ?? Keys} />
                ),
              ],
            ]}
          />
        )}
      </Await>
      {opened && (
        <Dialog title="Stream record" isWide onClose={() => setOpened(undefined)}>
          <Code label="Record" text={JSON.stringify(opened, null, 2)} />
          <div class="actions footer">
            <Button onClick={() => setOpened(undefined)}>Close</Button>
          </div>
        </Dialog>
      )}
    </Card>
  )
}
