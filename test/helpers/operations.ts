/** The operations of DynamoDB's two targets, from all services that have some. */
import type { Operation } from '../../server/gateway/operation.ts'
import * as backup from '../../server/services/backup/api/operations.ts'
import * as dynamodb from '../../server/services/dynamodb/operations.ts'
import * as streams from '../../server/services/streams/api/operations.ts'

export const operations = Object.values({ ...dynamodb, ...backup }).sort((a, b) =>
  a.name < b.name ? -1 : 1,
) as Operation[]
/** DynamoDB and its SDKs do not have these. */
export const OWN_OPERATIONS = ['ListBulkRevertItems', 'StartBulkRevertItems', 'UndeleteTable']
export const streamsOperations = Object.values(streams) as Operation[]
