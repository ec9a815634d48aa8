import { operation } from '../../../gateway/operation.ts'
import { bulkIdOf, bulkOperationInput, describeBulk, noBulkOperation } from './bulk.ts'

export const describeBulkOperation = operation({
  name: 'DescribeBulkOperation',
  input: bulkOperationInput,
  async handle({ BulkOperationArn }, call) {
    const record = await call.backup.bulk.find(bulkIdOf(call, BulkOperationArn))
    if (!record) throw noBulkOperation(BulkOperationArn)
    return { BulkOperationDescription: describeBulk(record, call) }
  },
})
