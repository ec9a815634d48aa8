/** Shows the changes of a table as they happen. */
import { useMemo, useState } from 'preact/hooks'
import { KEPT_RECORDS, type Position, StreamReader, type StreamRecord } from '../../api/stream-reader.ts'
import { dateTime, shortened } from '../../model/format.ts'
import { streamInput } from '../../model/table-requests.ts'
import { keyText, literal } from '../../model/values.ts'
import { Button, LiveSwitch, Select } from '../../ui/controls.tsx'
import { Dialog, RequestButton } from '../../ui/dialog.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Card, Code, Empty, Grid, State } from '../../ui/layout.tsx'
import type { TabProps } from '../../ui/tab-props.ts'
import { STREAM_VIEWS } from '../../ui/table-fields.tsx'
import { Changes } from '../items/changes.tsx'

export const POSITIONS = { LATEST: 'Now', TRIM_HORIZON: 'Oldest record' }
const MAX_IMAGE_LENGTH = 300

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
  const [start, setStart] = useState<{ position: Position }>({ position: 'RECENT' })
  const [opened, setOpened] = useState<StreamRecord>()
  const reader = useMemo(() => new StreamReader(client, arn, start.position), [client, arn, start])
  const records = useLoad(() => reader.read(), [reader], isLive && 1000)
  const actions = (
    <>
      <Select
        label="From"
        options={{ RECENT: 'Latest changes', ...POSITIONS }}
        onSelect={position => setStart({ position: position as Position })}
      />
      <Button onClick={() => setStart({ ...start })}>Restart</Button>
      <LiveSwitch isLive={isLive} onChange={setLive} />
    </>
  )
  const notes = {
    RECENT: reader.lacksEarlier
      ? `Up to ${KEPT_RECORDS} new changes, newest first. The stream has too many earlier ones to find the latest.`
      : `The latest ${KEPT_RECORDS} changes, newest first.`,
    LATEST: `Up to ${KEPT_RECORDS} new changes, newest first.`,
    TRIM_HORIZON: `The last ${KEPT_RECORDS} changes that have been read, newest first.`,
  }
  return (
    <Card title="Changes" note={notes[start.position]} actions={actions}>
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
              ['Attributes', record => <Images record={record} />],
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

/** One image of an update does not show what has changed. */
function Images({ record: { eventName, dynamodb } }: { record: StreamRecord }) {
  const { Keys, OldImage, NewImage } = dynamodb
  const image = NewImage ?? OldImage
  if (eventName !== 'MODIFY' || !image || (OldImage && NewImage))
    return <Changes before={OldImage ?? Keys} after={NewImage ?? Keys} />
  return (
    <ul class="changes">
      <li>
        {NewImage ? 'New' : 'Old'} image: {shortened(literal({ M: image }), MAX_IMAGE_LENGTH)}
      </li>
    </ul>
  )
}
