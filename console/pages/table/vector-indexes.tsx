/** Lists, creates and deletes vector indexes. */
import { bytes, number, words } from '../../model/format.ts'
import { isOnDemand } from '../../model/schema.ts'
import { vectorIndexCreation } from '../../model/table-requests.ts'
import type { FormValues, Table, VectorIndex } from '../../model/types.ts'
import { MAX_DIMENSIONS } from '../../model/values.ts'
import { Input, Row, Select } from '../../ui/controls.tsx'
import { RequestButton } from '../../ui/dialog.tsx'
import { Card, Grid } from '../../ui/layout.tsx'
import type { TabProps } from '../../ui/tab-props.ts'
import { KeyTypeSelect, NameField, ProjectionFields } from '../../ui/table-fields.tsx'
import { IndexState } from './index-state.tsx'
import { useSeenTypes } from './key-types.ts'

const DISTANCES = { COSINE: 'Cosine', EUCLIDEAN: 'Euclidean', DOT_PRODUCT: 'Dot product' }

export function VectorIndexes({ table, onChange }: TabProps) {
  const { TableName } = table
  const create = isOnDemand(table) && (
    <RequestButton
      title="Create vector index"
      verb="Create"
      operation="UpdateTable"
      input={values => ({ TableName, ...vectorIndexCreation(values) })}
      onDone={onChange}
    >
      {values => <VectorIndexFields table={table} values={values} />}
    </RequestButton>
  )
  const deletion = ({ IndexName }: VectorIndex) => (
    <RequestButton
      label="Delete"
      title={`Delete ${IndexName}`}
      verb="Delete"
      look="link"
      isDestructive
      operation="UpdateTable"
      input={() => ({ TableName, VectorIndexUpdates: [{ Delete: { IndexName } }] })}
      onDone={onChange}
    >
      <p>Searches in this index will fail. The table keeps its items and their vectors.</p>
    </RequestButton>
  )
  return (
    <Card title="Vector indexes" note="To search one, open an item and choose Find nearest." actions={create}>
      <Grid
        label="Vector indexes"
        rows={table.VectorIndexes ?? []}
        rowKey={index => index.IndexName}
        empty={isOnDemand(table) ? 'This table has no vector indexes.' : 'Vector indexes need on-demand capacity.'}
        columns={[
          ['Name', index => index.IndexName],
          ['State', index => <IndexState table={table} index={index} />],
          ['Attribute', index => index.VectorAttribute.AttributeName],
          ['Distance', index => words(index.DistanceFunction)],
          ['Filters', index => index.SearchSchema?.map(element => element.AttributeName).join(', ')],
          ['Dimensions', index => number(index.Dimensions), 'right'],
          ['Items', index => number(index.ItemCount), 'right'],
          ['Size', index => bytes(index.IndexSizeBytes), 'right'],
          ['Actions', deletion, 'right'],
        ]}
      />
    </Card>
  )
}

function VectorIndexFields({ table, values }: { table: Table; values: FormValues }) {
  const seen = useSeenTypes(table)
  return (
    <>
      <NameField label="Index name" />
      <Input label="Vector attribute" name="vector" required />
      <Row>
        <Input label="Dimensions" name="dimensions" type="number" min={1} max={MAX_DIMENSIONS} required />
        <Select label="Distance function" name="distance" options={DISTANCES} />
      </Row>
      <Row>
        <Input label="Partition key" name="partition" placeholder="Optional" />
        <KeyTypeSelect label="Partition key type" field="partition" values={values} seen={seen} />
      </Row>
      <Row>
        <Input label="Filter attribute" name="filter" placeholder="Optional" />
        <KeyTypeSelect label="Filter attribute type" field="filter" values={values} seen={seen} />
      </Row>
      <ProjectionFields prefix="" values={values} />
    </>
  )
}
