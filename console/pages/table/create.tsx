/** The form for a new table. Only the name has to be filled in. */
import { createTableInput } from '../../model/table-requests.ts'
import { Button, Checkbox, Row, Select } from '../../ui/controls.tsx'
import { RequestButton } from '../../ui/dialog.tsx'
import { tableLink, useRows } from '../../ui/hooks.ts'
import {
  BILLING_MODES,
  CapacityFields,
  EncryptionFields,
  IndexFields,
  KeyFields,
  NameField,
  STREAM_VIEWS,
  TABLE_CLASSES,
} from '../../ui/table-fields.tsx'

export function CreateTable() {
  const indexes = useRows('index')
  return (
    <RequestButton
      title="Create table"
      verb="Create"
      look="primary"
      operation="CreateTable"
      input={createTableInput}
      onDone={({ TableName }) => location.assign(tableLink(String(TableName)))}
    >
      {values => (
        <>
          <NameField label="Table name" />
          <KeyFields initial="id" />
          <details open={indexes.rows.length > 0 || undefined}>
            <summary>Capacity, indexes and more</summary>
            <div class="stack">
              <Select label="Capacity mode" name="billing" options={BILLING_MODES} />
              <CapacityFields isProvisioned={values.billing === 'PROVISIONED'} />
              <Row>
                <Select label="Stream" name="stream" options={{ '': 'Off', ...STREAM_VIEWS }} />
                <Select label="Table class" name="class" options={TABLE_CLASSES} />
              </Row>
              <Checkbox label="Protect against deletion" name="protected" />
              <EncryptionFields values={values} />
              {indexes.rows.map((row, i) => (
                <fieldset key={row} class="card" aria-label={`Index ${i + 1}`}>
                  <Row>
                    <Select
                      label="Kind of index"
                      name={`${row}.scope`}
                      options={{ global: 'Global', local: 'Local' }}
                    />
                    <Button onClick={() => indexes.remove(row)}>Remove</Button>
                  </Row>
                  <IndexFields prefix={`${row}.`} values={values} />
                </fieldset>
              ))}
              <Button class="start" onClick={indexes.add}>
                Add index
              </Button>
            </div>
          </details>
        </>
      )}
    </RequestButton>
  )
}
