/** Keeps the processes behind one port from contradicting each other about tables. */
import type { Operation } from '../../gateway/operation.ts'

const ITEM_OPERATIONS = new Set([
  'GetItem',
  'PutItem',
  'UpdateItem',
  'DeleteItem',
  'Query',
  'Scan',
  'BatchGetItem',
  'BatchWriteItem',
  'TransactGetItems',
  'TransactWriteItems',
  'ExecuteStatement',
  'BatchExecuteStatement',
  'ExecuteTransaction',
])

/**
 * Holds back an answer about tables until every process knows what it says, because the client's next request may reach
 * any of them. Operations on items need no such wait: all processes ask the same partitions.
 */
export function synchronized(operation: Operation, group: { synchronize(): Promise<void> }): Operation {
  if (ITEM_OPERATIONS.has(operation.name)) return operation
  return {
    ...operation,
    async handle(input, call) {
      try {
        return await operation.handle(input, call)
      } finally {
        await group.synchronize()
      }
    },
  }
}
