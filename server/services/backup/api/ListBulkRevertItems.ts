import { resourceNotFound } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { enumeration, required, string, structure } from '../../../gateway/shape/shape.ts'
import { isRevert } from '../bulk/reverts/records.ts'
import type { BackupCall } from '../services.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { bulkIdOf, findForBulk } from './bulk.ts'
import { readAllItems } from './permissions.ts'

/** DynamoDB lacks this operation. It shows items, so the request names their table, whose policy then applies. */
export const listBulkRevertItems = operation({
  name: 'ListBulkRevertItems',
  kind: 'table',
  input: structure({
    TableName: required(tableName, MISSING_TABLE_NAME),
    BulkOperationArn: required(string({ min: 37, max: 1024 })),
    List: required(enumeration(['SAMPLES', 'SKIPPED'])),
    NextToken: string({ pattern: '[0-9a-f]{64}' }),
  }),
  permissions: ({ TableName, BulkOperationArn }, resources) => [
    { action: 'dynamodb:DescribeBulkOperation', resource: resources.plain(BulkOperationArn) },
    readAllItems(resources.table(TableName)),
  ],
  async handle({ TableName, BulkOperationArn, List, NextToken }, call: BackupCall) {
    const { bulk, reverts } = call.backup
    const table = findForBulk(call, TableName)
    const record = await bulk.find(bulkIdOf(call, BulkOperationArn))
    if (!record || !isRevert(record) || record.tableId !== table.id)
      throw resourceNotFound(`The table ${table.name} has no revert ${BulkOperationArn}`)
    try {
      if (List === 'SAMPLES') return { Items: await reverts.samples(record) }
      const { entries, previous } = await reverts.skipped(record, NextToken)
      return { Items: entries, NextToken: previous?.sha256 }
    } catch (error) {
      if (!(error instanceof Damaged)) throw error
      throw resourceNotFound(
        'This part of the report is not stored. A report lasts only as long as the history of its period',
      )
    }
  },
})
