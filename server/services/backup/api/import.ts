/** Converts import records to API responses. */

import { tableArn } from '../../../data/model/arn.ts'
import { SECOND } from '../../dynamodb/tables/limits.ts'
import type { ImportRecord } from '../imports/imports.ts'
import type { BackupCall } from '../services.ts'

export function importSummary({ request, ...record }: ImportRecord, call: BackupCall): object {
  return {
    ImportArn: record.importArn,
    ImportStatus: record.status,
    TableArn: tableArn(call, record.table.name),
    S3BucketSource: {
      S3Bucket: request.bucket,
      S3BucketOwner: request.bucketOwner,
      S3KeyPrefix: request.keyPrefix,
    },
    CloudWatchLogGroupArn: `arn:aws:logs:${call.region}:${call.account}:log-group:/aws-dynamodb/imports:*`,
    InputFormat: request.format,
    StartTime: record.startedAt / SECOND,
    EndTime: record.endedAt && record.endedAt / SECOND,
  }
}

export function describeImport(record: ImportRecord, call: BackupCall): object {
  const { request, counts, table } = record
  const failure = record.status === 'FAILED' ? record.failure : undefined
  return {
    ...importSummary(record, call),
    TableId: table.id,
    ClientToken: request.clientToken,
    ErrorCount: counts.errors,
    InputFormatOptions: request.csv && {
      Csv: { Delimiter: request.csv.delimiter, HeaderList: request.csv.headers },
    },
    InputCompressionType: request.compression,
    TableCreationParameters: request.parameters,
    ProcessedSizeBytes: counts.bytes,
    ProcessedItemCount: counts.processed,
    ImportedItemCount: counts.imported,
    FailureCode: failure?.code,
    FailureMessage: failure?.message,
  }
}
