/** Point-in-time recovery with its timeline, and the table's backups. */
import { useState } from 'preact/hooks'
import { dateTime, plural } from '../../model/format.ts'
import type { FormValues } from '../../model/types.ts'
import { Button, Checkbox, Input, Row } from '../../ui/controls.tsx'
import { RequestButton } from '../../ui/dialog.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { JobProgress } from '../../ui/job-progress.tsx'
import { Await, Card } from '../../ui/layout.tsx'
import type { TabProps } from '../../ui/tab-props.ts'
import { NameField } from '../../ui/table-fields.tsx'
import { Backups, openRestoredTable } from '../backups/page.tsx'

type Recovery = {
  PointInTimeRecoveryStatus: string
  RecoveryPeriodInDays?: number
  EarliestRestorableDateTime?: number
  LatestRestorableDateTime?: number
}
type Description = { ContinuousBackupsDescription: { PointInTimeRecoveryDescription: Recovery } }

const MAX_DAYS = 35

export function RecoveryTab({ table: { TableName } }: TabProps) {
  const client = useClient()
  async function describe(): Promise<Recovery> {
    const response = await client.call<Description>('DescribeContinuousBackups', { TableName })
    return response.ContinuousBackupsDescription.PointInTimeRecoveryDescription
  }
  const recovery = useLoad(describe, [], latest => isEnabled(latest) && !rangeOf(latest) && 1000)
  const isOn = recovery.data && isEnabled(recovery.data)
  const days = recovery.data?.RecoveryPeriodInDays ?? MAX_DAYS
  const input = (values: FormValues) => ({
    TableName,
    PointInTimeRecoverySpecification: {
      PointInTimeRecoveryEnabled: Boolean(values.enabled),
      RecoveryPeriodInDays: Number(values.days) || undefined,
    },
  })
  const actions = recovery.data && (
    <>
      {isOn && <Button onClick={recovery.reload}>Refresh</Button>}
      <RequestButton
        title={isOn ? 'Change recovery' : 'Turn on recovery'}
        operation="UpdateContinuousBackups"
        input={input}
        onDone={recovery.reload}
      >
        {values => (
          <>
            <Checkbox label="Point-in-time recovery" name="enabled" defaultChecked />
            {values.enabled ? (
              <Input
                label="Days to keep"
                name="days"
                type="number"
                min={1}
                max={MAX_DAYS}
                required
                defaultValue={String(days)}
              />
            ) : (
              <p class="notice warn">Turning recovery off deletes its archive.</p>
            )}
          </>
        )}
      </RequestButton>
    </>
  )
  return (
    <>
      <Card
        title="Point-in-time recovery"
        note={isOn && `Changes are kept for ${plural(days, 'day')}. A restore creates a new table.`}
        actions={actions}
      >
        <Await loaded={recovery}>
          {latest => {
            const range = rangeOf(latest)
            if (range) return <Timeline tableName={TableName} {...range} />
            return (
              <p class="empty muted">
                {isOn ? 'The archive is being prepared…' : 'Recovery is off.'}
                {isOn && <JobProgress label="First snapshot" path="/recovery-progress" query={{ TableName }} />}
              </p>
            )
          }}
        </Await>
      </Card>
      <Backups title="Backups" tableName={TableName} />
    </>
  )
}

function Timeline({ tableName, first, last }: { tableName: string; first: number; last: number }) {
  const [chosen, setChosen] = useState<number>()
  const time = chosen ?? last
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone
  function type(text: string): void {
    if (text) setChosen(new Date(text).getTime() / 1000)
  }
  return (
    <>
      <div class="timeline">
        <input
          type="range"
          aria-label="Timeline"
          aria-valuetext={dateTime(time)}
          min={first}
          max={last}
          value={time}
          onInput={event => setChosen(event.currentTarget.valueAsNumber)}
        />
        <small>{dateTime(first)}</small>
        <small>{dateTime(last)}</small>
      </div>
      <Row>
        <Input
          label={`Restore time (${zone})`}
          type="datetime-local"
          step={1}
          max="9999-12-31T23:59"
          value={dateTime(time).replace(' ', 'T')}
          onInput={event => type(event.currentTarget.value)}
        />
        <RequestButton
          title="Restore to this time"
          verb="Restore"
          look="primary"
          operation="RestoreTableToPointInTime"
          onDone={openRestoredTable}
          input={({ name }) => ({ SourceTableName: tableName, TargetTableName: name, RestoreDateTime: time })}
        >
          <p>
            The new table will contain the items of {tableName} as of <strong>{dateTime(time)}</strong> ({zone}).
          </p>
          <NameField label="Name of the new table" initial={`${tableName}-restored`} />
        </RequestButton>
      </Row>
      {(time < first || time > last) && <p class="notice warn">This time is outside the timeline.</p>}
    </>
  )
}

function isEnabled(recovery: Recovery): boolean {
  return recovery.PointInTimeRecoveryStatus === 'ENABLED'
}

/** There is no range until the archive has its first snapshot. */
function rangeOf({ EarliestRestorableDateTime: first, LatestRestorableDateTime: last }: Recovery) {
  return first && last ? { first, last } : undefined
}
