import { resourceNotFound } from '../../../data/model/errors.ts'
import type { Call } from '../../../gateway/operation.ts'
import { updateTable } from '../../dynamodb/tables/UpdateTable.ts'
import type { TargetId } from '../records.ts'

/** Changes capacity through UpdateTable, so that its quotas apply to auto scaling, too. Errors: those of UpdateTable. */
export async function setCapacity(
  { table: TableName, index: IndexName }: TargetId,
  units: { read?: number; write?: number },
  call: Call,
): Promise<void> {
  const table = await call.database.tables.latest(TableName)
  const resource = IndexName === undefined ? table : table?.globalIndexes.find(({ name }) => name === IndexName)
  if (!resource) throw resourceNotFound()
  const { read, write } = { ...resource.throughput, ...units }
  const ProvisionedThroughput = { ReadCapacityUnits: read, WriteCapacityUnits: write }
  const change =
    IndexName === undefined
      ? { ProvisionedThroughput }
      : { GlobalSecondaryIndexUpdates: [{ Update: { IndexName, ProvisionedThroughput } }] }
  await updateTable.handle({ TableName, ...change }, { ...call, isScaling: true })
}
