/** Lists all operations by their `X-Amz-Target` prefix. */

import type { Operation } from '../../gateway/operation.ts'
import { cancelBulkOperation } from '../backup/api/CancelBulkOperation.ts'
import { createBackup } from '../backup/api/CreateBackup.ts'
import { deleteBackup } from '../backup/api/DeleteBackup.ts'
import { describeBackup } from '../backup/api/DescribeBackup.ts'
import { describeBulkOperation } from '../backup/api/DescribeBulkOperation.ts'
import { describeContinuousBackups } from '../backup/api/DescribeContinuousBackups.ts'
import { describeExport } from '../backup/api/DescribeExport.ts'
import { describeImport } from '../backup/api/DescribeImport.ts'
import { exportTableToPointInTime } from '../backup/api/ExportTableToPointInTime.ts'
import { importTable } from '../backup/api/ImportTable.ts'
import { listBackups } from '../backup/api/ListBackups.ts'
import { listBulkOperations } from '../backup/api/ListBulkOperations.ts'
import { listExports } from '../backup/api/ListExports.ts'
import { listImports } from '../backup/api/ListImports.ts'
import { restoreTableFromBackup } from '../backup/api/RestoreTableFromBackup.ts'
import { restoreTableToPointInTime } from '../backup/api/RestoreTableToPointInTime.ts'
import { startBulkPutItems } from '../backup/api/StartBulkPutItems.ts'
import { updateContinuousBackups } from '../backup/api/UpdateContinuousBackups.ts'
import { describeStream } from '../streams/api/DescribeStream.ts'
import { getRecords } from '../streams/api/GetRecords.ts'
import { getShardIterator } from '../streams/api/GetShardIterator.ts'
import { listStreams } from '../streams/api/ListStreams.ts'
import { createGlobalTable } from './global-tables/CreateGlobalTable.ts'
import { describeGlobalTable } from './global-tables/DescribeGlobalTable.ts'
import { describeGlobalTableSettings } from './global-tables/DescribeGlobalTableSettings.ts'
import { describeTableReplicaAutoScaling } from './global-tables/DescribeTableReplicaAutoScaling.ts'
import { listGlobalTables } from './global-tables/ListGlobalTables.ts'
import { updateGlobalTable } from './global-tables/UpdateGlobalTable.ts'
import { updateGlobalTableSettings } from './global-tables/UpdateGlobalTableSettings.ts'
import { updateTableReplicaAutoScaling } from './global-tables/UpdateTableReplicaAutoScaling.ts'
import { describeContributorInsights } from './insights/DescribeContributorInsights.ts'
import { listContributorInsights } from './insights/ListContributorInsights.ts'
import { updateContributorInsights } from './insights/UpdateContributorInsights.ts'
import { batchGetItem } from './items/BatchGetItem.ts'
import { batchWriteItem } from './items/BatchWriteItem.ts'
import { deleteItem } from './items/DeleteItem.ts'
import { getItem } from './items/GetItem.ts'
import { putItem } from './items/PutItem.ts'
import { query } from './items/Query.ts'
import { scan } from './items/Scan.ts'
import { searchVectors } from './items/SearchVectors.ts'
import { updateItem } from './items/UpdateItem.ts'
import { describeKinesisStreamingDestination } from './kinesis/DescribeKinesisStreamingDestination.ts'
import { disableKinesisStreamingDestination } from './kinesis/DisableKinesisStreamingDestination.ts'
import { enableKinesisStreamingDestination } from './kinesis/EnableKinesisStreamingDestination.ts'
import { updateKinesisStreamingDestination } from './kinesis/UpdateKinesisStreamingDestination.ts'
import { deleteResourcePolicy } from './policies/DeleteResourcePolicy.ts'
import { getResourcePolicy } from './policies/GetResourcePolicy.ts'
import { putResourcePolicy } from './policies/PutResourcePolicy.ts'
import { batchExecuteStatement } from './statements/BatchExecuteStatement.ts'
import { executeStatement } from './statements/ExecuteStatement.ts'
import { executeTransaction } from './statements/ExecuteTransaction.ts'
import { createTable } from './tables/CreateTable.ts'
import { deleteTable } from './tables/DeleteTable.ts'
import { describeEndpoints } from './tables/DescribeEndpoints.ts'
import { describeLimits } from './tables/DescribeLimits.ts'
import { describeTable } from './tables/DescribeTable.ts'
import { describeTimeToLive } from './tables/DescribeTimeToLive.ts'
import { listTables } from './tables/ListTables.ts'
import { listTagsOfResource } from './tables/ListTagsOfResource.ts'
import { tagResource } from './tables/TagResource.ts'
import { untagResource } from './tables/UntagResource.ts'
import { updateTable } from './tables/UpdateTable.ts'
import { updateTimeToLive } from './tables/UpdateTimeToLive.ts'
import { transactGetItems } from './transactions/TransactGetItems.ts'
import { transactWriteItems } from './transactions/TransactWriteItems.ts'

/** The operations of `DynamoDB_20120810`. */
export const operations: Operation[] = [
  batchExecuteStatement,
  batchGetItem,
  batchWriteItem,
  cancelBulkOperation,
  createBackup,
  createGlobalTable,
  createTable,
  deleteBackup,
  deleteItem,
  deleteResourcePolicy,
  deleteTable,
  describeBackup,
  describeBulkOperation,
  describeContinuousBackups,
  describeContributorInsights,
  describeEndpoints,
  describeExport,
  describeGlobalTable,
  describeGlobalTableSettings,
  describeImport,
  describeKinesisStreamingDestination,
  describeLimits,
  describeTable,
  describeTableReplicaAutoScaling,
  describeTimeToLive,
  disableKinesisStreamingDestination,
  enableKinesisStreamingDestination,
  executeStatement,
  executeTransaction,
  exportTableToPointInTime,
  getItem,
  getResourcePolicy,
  importTable,
  listBackups,
  listBulkOperations,
  listContributorInsights,
  listExports,
  listGlobalTables,
  listImports,
  listTables,
  listTagsOfResource,
  putItem,
  putResourcePolicy,
  query,
  restoreTableFromBackup,
  restoreTableToPointInTime,
  scan,
  searchVectors,
  startBulkPutItems,
  tagResource,
  transactGetItems,
  transactWriteItems,
  untagResource,
  updateContinuousBackups,
  updateContributorInsights,
  updateGlobalTable,
  updateGlobalTableSettings,
  updateItem,
  updateKinesisStreamingDestination,
  updateTable,
  updateTableReplicaAutoScaling,
  updateTimeToLive,
]

/** The operations of `DynamoDBStreams_20120810`. */
export const streamsOperations: Operation[] = [describeStream, getRecords, getShardIterator, listStreams]
