import { operation } from '../../../gateway/operation.ts'
import { arnIn, on } from '../../../gateway/permissions/declare.ts'
import type { BackupCall } from '../services.ts'
import { bulkIdOf, bulkOperationInput, noBulkOperation } from './bulk.ts'

/** Items that have been written stay in the table. */
export const cancelBulkOperation = operation({
  name: 'CancelBulkOperation',
  kind: 'table',
  input: bulkOperationInput,
  permissions: on(arnIn('BulkOperationArn')),
  async handle({ BulkOperationArn }, call: BackupCall) {
    if (!(await call.backup.bulk.cancel(bulkIdOf(call, BulkOperationArn)))) throw noBulkOperation(BulkOperationArn)
    return { BulkOperationArn, BulkOperationStatus: 'CANCELLING' }
  },
})
