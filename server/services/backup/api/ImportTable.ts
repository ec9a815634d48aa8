import { isDeepStrictEqual } from 'node:util'
import { dynamo, validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import {
  attributeDefinitions,
  bareTableName,
  billingMode,
  globalSecondaryIndexes,
  keySchema,
  onDemandThroughput,
  provisionedThroughput,
  sseSpecification,
} from '../../../gateway/shape/common.ts'
import { enumeration, list, required, string, structure } from '../../../gateway/shape/shape.ts'
import { defineTable } from '../../dynamodb/tables/define.ts'
import { vectorIndexes } from '../../dynamodb/tables/vector-indexes.ts'
import type { ImportRequest } from '../imports/imports.ts'
import type { BackupCall } from '../services.ts'
import { jobArn } from './arn.ts'
import { describeImport } from './import.ts'
import { readObjects } from './permissions.ts'
import { bucketName, clientToken } from './transfer.ts'

const tableCreationParameters = structure(
  {
    TableName: required(bareTableName),
    AttributeDefinitions: required(attributeDefinitions),
    KeySchema: required(keySchema),
    BillingMode: billingMode,
    ProvisionedThroughput: provisionedThroughput,
    OnDemandThroughput: onDemandThroughput,
    SSESpecification: sseSpecification,
    GlobalSecondaryIndexes: globalSecondaryIndexes,
    VectorIndexes: vectorIndexes,
  },
  { name: 'TableCreationParameters' },
)

const csv = structure(
  {
    Delimiter: string({ min: 1, max: 1, pattern: '[,;:|\\t ]' }),
    HeaderList: list(string({ min: 1, max: 65_536, pattern: '[\\x20-\\x21\\x23-\\x2B\\x2D-\\x7E]*' }), {
      min: 1,
      max: 255,
    }),
  },
  { name: 'CsvOptions' },
)

/** The response is sent before the table exists. */
export const importTable = operation({
  name: 'ImportTable',
  kind: 'table',
  input: structure({
    ClientToken: clientToken,
    S3BucketSource: required(
      structure(
        {
          S3BucketOwner: string({ pattern: '[0-9]{12}' }),
          S3Bucket: required(bucketName),
          S3KeyPrefix: string({ max: 1024 }),
        },
        { name: 'S3BucketSource' },
      ),
    ),
    InputFormat: required(enumeration(['ION', 'CSV', 'DYNAMODB_JSON'])),
    InputFormatOptions: structure({ Csv: csv }, { name: 'InputFormatOptions' }),
    InputCompressionType: enumeration(['ZSTD', 'GZIP', 'NONE']),
    TableCreationParameters: required(tableCreationParameters),
  }),
  permissions: (input, resources, action) => [
    { action, resource: resources.plain(input.TableCreationParameters.TableName) },
    ...readObjects(input.S3BucketSource, resources),
  ],
  async handle(
    { S3BucketSource, InputFormat, InputFormatOptions, TableCreationParameters, ...given },
    call: BackupCall,
  ) {
    const { TableName, ...definition } = TableCreationParameters
    if (InputFormatOptions?.Csv && InputFormat !== 'CSV') {
      throw validation(`Invalid Request: Unsupported InputFormatOptions for the given input format: ${InputFormat}.`)
    }
    const request: ImportRequest = {
      bucket: S3BucketSource.S3Bucket,
      bucketOwner: S3BucketSource.S3BucketOwner,
      keyPrefix: S3BucketSource.S3KeyPrefix,
      format: InputFormat,
      csv: InputFormatOptions?.Csv && {
        delimiter: InputFormatOptions.Csv.Delimiter,
        headers: InputFormatOptions.Csv.HeaderList,
      },
      compression: given.InputCompressionType ?? 'NONE',
      clientToken: given.ClientToken,
      parameters: TableCreationParameters,
    }
    const { imports } = call.backup
    const earlier = given.ClientToken && (await imports.findByToken(given.ClientToken))
    if (earlier) {
      if (isDeepStrictEqual(earlier.request, JSON.parse(JSON.stringify(request)))) {
        return { ImportTableDescription: describeImport(earlier, call) }
      }
      throw dynamo('ImportConflictException', 'Import conflict: Duplicate request detected with conflicting parameters')
    }
    const table = defineTable(TableName, definition, call)
    if (call.database.tables.find(TableName)) {
      throw dynamo('ResourceInUseException', `Table already exists: ${TableName}`)
    }
    await call.database.tables.reserve?.(table)
    const record = await imports.create(table, request, id => jobArn(call, TableName, 'import', id))
    return { ImportTableDescription: describeImport(record, call) }
  },
})
