import { operation } from '../../../gateway/operation.ts'
import { arnIn, on } from '../../../gateway/permissions/declare.ts'
import type { BackupCall } from '../services.ts'
import { bulkIdOf, bulkOperationInput, describeBulk, noBulkOperation } from './bulk.ts'

export const describeBulkOperation = operation({
  name: 'DescribeBulkOperation',
  kind: 'table',
  input: bulkOperationInput,
  permissions: on(arnIn('BulkOperationArn')),
  async handle({ BulkOperationArn }, call: BackupCall) {
    const record = await call.backup.bulk.find(bulkIdOf(call, BulkOperationArn))
    if (!record) throw noBulkOperation(BulkOperationArn)
    return { BulkOperationDescription: describeBulk(record, call) }
  },
})
