/** Shows and changes the settings of a table. */
import { dateTime, number, words } from '../../model/format.ts'
import { isOnDemand } from '../../model/schema.ts'
import { capacityInput, encryptionInput, streamInput } from '../../model/table-requests.ts'
import type { FormValues, Table } from '../../model/types.ts'
import { cellText } from '../../model/values.ts'
import { Checkbox, Input, Row, Select } from '../../ui/controls.tsx'
import { RequestButton, type RequestProps } from '../../ui/dialog.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Card } from '../../ui/layout.tsx'
import type { TabProps } from '../../ui/tab-props.ts'
import {
  BILLING_MODES,
  CapacityFields,
  EncryptionFields,
  STREAM_VIEWS,
  TABLE_CLASSES,
  UnitsField,
} from '../../ui/table-fields.tsx'
import { ResourcePolicy, Tags } from './tags-and-policy.tsx'

export function SettingsTab({ table, onChange }: TabProps) {
  const { TableName, WarmThroughput: warm, SSEDescription: encryption, DeletionProtectionEnabled: isProtected } = table
  const view = table.StreamSpecification?.StreamViewType
  const tableClass = table.TableClassSummary?.TableClass ?? 'STANDARD'
  const update = (parameters: (values: FormValues) => object) => ({
    operation: 'UpdateTable',
    input: (values: FormValues) => ({ TableName, ...parameters(values) }),
    onDone: onChange,
    showsCurrent: true,
  })
  return (
    <>
      <Card title="General" note={`${table.TableArn} · created ${dateTime(table.CreationDateTime)}`}>
        <div>
          <Setting title="Capacity" value={capacityText(table)} {...update(values => capacityUpdate(table, values))}>
            {values => (
              <>
                <Select
                  label="Capacity mode"
                  name="billing"
                  options={BILLING_MODES}
                  initial={isOnDemand(table) ? 'PAY_PER_REQUEST' : 'PROVISIONED'}
                />
                <CapacityFields isProvisioned={values.billing === 'PROVISIONED'} current={table} />
              </>
            )}
          </Setting>
          <Setting
            title="Warm throughput"
            value={unitsText(warm?.ReadUnitsPerSecond, warm?.WriteUnitsPerSecond)}
            {...update(({ read, write }) => ({
              WarmThroughput: { ReadUnitsPerSecond: Number(read), WriteUnitsPerSecond: Number(write) },
            }))}
          >
            <Row>
              <UnitsField label="Read units" name="read" initial={warm?.ReadUnitsPerSecond} />
              <UnitsField label="Write units" name="write" initial={warm?.WriteUnitsPerSecond} />
            </Row>
          </Setting>
          <Setting
            title="Stream"
            value={words(view ?? 'OFF')}
            verb={view ? 'Turn off' : 'Turn on'}
            {...update(values => ({ StreamSpecification: streamInput(values) }))}
            showsCurrent={false}
          >
            {view ? (
              <p>Triggers and other readers of this stream will get no new changes.</p>
            ) : (
              <Select label="Record" name="stream" options={STREAM_VIEWS} />
            )}
          </Setting>
          <TimeToLive table={table} />
          <Setting
            title="Encryption key"
            value={encryption ? `${encryption.KMSMasterKeyArn} (${words(encryption.Status)})` : 'Server default'}
            {...update(values => ({ SSESpecification: encryptionInput(values) }))}
          >
            {values => <EncryptionFields values={values} current={encryption} />}
          </Setting>
          <Setting title="Table class" value={words(tableClass)} {...update(values => ({ TableClass: values.class }))}>
            <Select label="Table class" name="class" options={TABLE_CLASSES} initial={tableClass} />
          </Setting>
          <Setting
            title="Deletion protection"
            value={isProtected ? 'On' : 'Off'}
            {...update(values => ({ DeletionProtectionEnabled: Boolean(values.protected) }))}
          >
            <Checkbox label="Protect against deletion" name="protected" defaultChecked={isProtected} />
          </Setting>
        </div>
      </Card>
      <div class="columns">
        <Tags arn={table.TableArn} />
        <ResourcePolicy arn={table.TableArn} />
      </div>
      <Card
        title="Delete this table"
        note="Its items and indexes are deleted. Its backups stay."
        actions={<DeleteTable table={table} />}
      />
    </>
  )
}

function Setting({ title, value, ...request }: RequestProps & { value: string }) {
  return (
    <div class="setting">
      <span class="muted">{title}</span>
      <span>{value}</span>
      <RequestButton {...request} label="Change" title={`Change ${title.toLowerCase()}`} look="link" />
    </div>
  )
}

function TimeToLive({ table: { TableName } }: { table: Table }) {
  type Description = { TimeToLiveDescription: { TimeToLiveStatus: string; AttributeName?: string } }
  const client = useClient()
  const loaded = useLoad(() => client.call<Description>('DescribeTimeToLive', { TableName }), [])
  return (
    <Await loaded={loaded}>
      {({ TimeToLiveDescription: { TimeToLiveStatus, AttributeName } }) => {
        const isOn = TimeToLiveStatus.startsWith('ENABL')
        return (
          <Setting
            title="Time to live"
            value={isOn ? `On, by ${cellText({ S: AttributeName })}` : 'Off'}
            verb={isOn ? 'Turn off' : 'Turn on'}
            operation="UpdateTimeToLive"
            onDone={loaded.reload}
            input={({ name }) => ({ TableName, TimeToLiveSpecification: { Enabled: !isOn, AttributeName: name } })}
          >
            <Input
              label="Attribute"
              name="name"
              required
              readOnly={isOn}
              defaultValue={AttributeName}
              hint="An item is deleted once this time, in seconds since 1970, has passed."
            />
          </Setting>
        )
      }}
    </Await>
  )
}

function DeleteTable({ table: { TableName } }: { table: Table }) {
  function input({ name }: FormValues) {
    if (name !== TableName) throw new Error('The name does not match.')
    return { TableName }
  }
  return (
    <RequestButton
      title="Delete table"
      verb="Delete"
      look="danger"
      isDestructive
      operation="DeleteTable"
      input={input}
      onDone={() => location.assign('#/tables')}
    >
      <Input label={`Type ${TableName} to confirm`} name="name" required hint="This cannot be undone." />
    </RequestButton>
  )
}

/** A table that becomes provisioned needs capacity for each global index, too. */
function capacityUpdate(table: Table, values: FormValues): object {
  const capacity = capacityInput(values, table.OnDemandThroughput && -1)
  if (isOnDemand(table) === (values.billing === 'PAY_PER_REQUEST')) return capacity
  const indexes = isOnDemand(table) ? table.GlobalSecondaryIndexes : undefined
  return {
    BillingMode: values.billing,
    ...capacity,
    GlobalSecondaryIndexUpdates: indexes?.map(({ IndexName }) => ({ Update: { IndexName, ...capacity } })),
  }
}

function capacityText(table: Table): string {
  const { ProvisionedThroughput: units, OnDemandThroughput: limits } = table
  if (!isOnDemand(table)) return `Provisioned, ${unitsText(units?.ReadCapacityUnits, units?.WriteCapacityUnits)}`
  return limits ? `On demand, ${unitsText(limits.MaxReadRequestUnits, limits.MaxWriteRequestUnits)}` : 'On demand'
}

function unitsText(read = 0, write = 0): string {
  const text = (units: number) => (units > 0 ? number(units) : 'unlimited')
  return `${text(read)} read and ${text(write)} write units per second`
}
