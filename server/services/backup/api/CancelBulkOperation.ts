import { operation } from '../../../gateway/operation.ts'
import { bulkIdOf, bulkOperationInput, noBulkOperation } from './bulk.ts'

/** Items that have been written stay in the table. */
export const cancelBulkOperation = operation({
  name: 'CancelBulkOperation',
  input: bulkOperationInput,
  async handle({ BulkOperationArn }, call) {
    if (!(await call.backup.bulk.cancel(bulkIdOf(call, BulkOperationArn)))) throw noBulkOperation(BulkOperationArn)
    return { BulkOperationArn, BulkOperationStatus: 'CANCELLING' }
  },
})
