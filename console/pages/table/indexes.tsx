/** Lists, creates, changes and deletes secondary indexes. */
import { bytes, number, words } from '../../model/format.ts'
import { indexesOf, isOnDemand, keyNames } from '../../model/schema.ts'
import { attributeDefinitions, capacityInput, indexInput } from '../../model/table-requests.ts'
import type { FormValues, Index, Table } from '../../model/types.ts'
import { RequestButton } from '../../ui/dialog.tsx'
import { Card, Grid } from '../../ui/layout.tsx'
import type { TabProps } from '../../ui/tab-props.ts'
import { CapacityFields, IndexFields } from '../../ui/table-fields.tsx'
import { IndexState } from './index-state.tsx'
import { useSeenTypes } from './key-types.ts'
import { VectorIndexes } from './vector-indexes.tsx'

export function IndexesTab(props: TabProps) {
  return (
    <>
      <SecondaryIndexes {...props} />
      <VectorIndexes {...props} />
    </>
  )
}

function SecondaryIndexes({ table, onChange }: TabProps) {
  const input = (values: FormValues) => ({
    ...indexUpdate(table, { Create: { ...indexInput(values, ''), ...capacityInput(values) } }),
    AttributeDefinitions: attributeDefinitions(values, ['']),
  })
  const create = (
    <RequestButton
      title="Create index"
      verb="Create"
      look="primary"
      operation="UpdateTable"
      input={input}
      onDone={onChange}
    >
      {values => <NewIndexFields table={table} values={values} />}
    </RequestButton>
  )
  return (
    <Card title="Secondary indexes" note="The table stays available while a global index is built." actions={create}>
      <Grid
        label="Indexes"
        rows={indexesOf(table)}
        rowKey={index => index.IndexName}
        empty="This table has no secondary indexes."
        columns={[
          ['Name', index => index.IndexName],
          ['State', index => <IndexState table={table} index={index} />],
          ['Key', index => keyNames(index).join(', ')],
          [
            'Projection',
            ({ Projection }) => Projection.NonKeyAttributes?.join(', ') ?? words(Projection.ProjectionType),
          ],
          ['Items', index => number(index.ItemCount), 'right'],
          ['Size', index => bytes(index.IndexSizeBytes), 'right'],
          [
            'Actions',
            index => index.IndexStatus && <IndexActions table={table} index={index} onChange={onChange} />,
            'right',
          ],
        ]}
      />
    </Card>
  )
}

function NewIndexFields({ table, values }: { table: Table; values: FormValues }) {
  return (
    <>
      <IndexFields prefix="" values={values} seen={useSeenTypes(table)} />
      <CapacityFields isProvisioned={!isOnDemand(table)} />
    </>
  )
}

function IndexActions({ table, index, onChange }: TabProps & { index: Index }) {
  const { IndexName } = index
  const common = { look: 'link', operation: 'UpdateTable', onDone: onChange }
  return (
    <>
      <RequestButton
        {...common}
        label="Capacity"
        showsCurrent
        title={`Capacity of ${IndexName}`}
        input={values => indexUpdate(table, { Update: { IndexName, ...capacityInput(values, -1) } })}
      >
        <CapacityFields isProvisioned={!isOnDemand(table)} current={index} />
      </RequestButton>
      <RequestButton
        {...common}
        label="Delete"
        title={`Delete ${IndexName}`}
        verb="Delete"
        isDestructive
        input={() => indexUpdate(table, { Delete: { IndexName } })}
      >
        <p>Queries on this index will fail. The table keeps its items.</p>
      </RequestButton>
    </>
  )
}

function indexUpdate({ TableName }: Table, update: object) {
  return { TableName, GlobalSecondaryIndexUpdates: [update] }
}
