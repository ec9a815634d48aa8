import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { enumeration, type Infer, list, long, required, string, structure } from '../../../gateway/shape/shape.ts'
import { checkKeyOwner } from '../../dynamodb/tables/encryption.ts'
import { bulkOutputFolder, FIRST_CHECKPOINT, type PutParameters } from '../bulk/puts/records.ts'
import type { BackupCall } from '../services.ts'
import { bulkToken, describeBulk, findForBulk, startPermission } from './bulk.ts'
import { readObjects, writeObjects } from './permissions.ts'
import { bucketName } from './transfer.ts'

const bucketOwner = string({ pattern: '[0-9]{12}' })
const keyPrefix = string({ max: 1024 })

const source = structure(
  {
    S3BucketOwner: bucketOwner,
    S3Bucket: required(bucketName),
    S3KeyPrefix: keyPrefix,
    InputFormat: required(enumeration(['DYNAMODB_JSON', 'ION'])),
    InputCompressionType: enumeration(['ZSTD', 'NONE', 'GZIP']),
  },
  { name: 'InputS3Configuration' },
)

const destination = structure(
  {
    S3BucketOwner: bucketOwner,
    S3Bucket: bucketName,
    S3KeyPrefix: keyPrefix,
    S3SseAlgorithm: enumeration(['AES256', 'KMS']),
    S3SseKmsKeyId: string({ min: 1, max: 2048 }),
    OutputType: required(list(enumeration(['ERROR', 'CONDITION_CHECK_FAILURE']))),
  },
  { name: 'OutputS3Configuration' },
)

/** The response is sent before the input is read, so faults of the buckets fail the operation and not the request. */
export const startBulkPutItems = operation({
  name: 'StartBulkPutItems',
  kind: 'table',
  input: structure({
    ClientToken: bulkToken,
    InputS3Configuration: required(source),
    OutputS3Configuration: required(destination),
    TableName: required(tableName, MISSING_TABLE_NAME),
    MaxWriteRequestUnits: long({ min: 1024 }),
    PerformanceTier: enumeration(['STANDARD', 'ACCELERATED']),
  }),
  permissions: (input, resources) => {
    // A request without an output bucket is refused by the handler.
    const output = input.OutputS3Configuration
    return [
      startPermission(resources),
      { action: 'dynamodb:BulkPutItems', resource: resources.table(input.TableName) },
      ...readObjects(input.InputS3Configuration, resources),
      ...(output.S3Bucket === undefined ? [] : [writeObjects(output, bulkOutputFolder(output.S3KeyPrefix), resources)]),
    ]
  },
  async handle({ InputS3Configuration: input, OutputS3Configuration, ...given }, call: BackupCall) {
    checkPrefix('InputS3Configuration', input.S3KeyPrefix, 948)
    const output = outputOf(OutputS3Configuration, call)
    const table = findForBulk(call, given.TableName)
    if (given.PerformanceTier === 'ACCELERATED' && table.globalIndexes.some(index => index.vector))
      throw invalid('Value provided for parameter PerformanceTier is not supported for tables with vector indexes.')
    const parameters: PutParameters = {
      tableName: table.name,
      input: { S3BucketOwner: call.account, InputCompressionType: 'NONE', ...input },
      output,
      maxUnits: given.MaxWriteRequestUnits,
      tier: given.PerformanceTier ?? 'STANDARD',
      clientToken: given.ClientToken,
    }
    const record = await call.backup.bulk.start(table, { parameters, checkpoint: FIRST_CHECKPOINT })
    return { BulkOperationDescription: describeBulk(record, call) }
  },
})

/** Errors: ValidationException. */
function outputOf(output: Infer<typeof destination>, call: BackupCall): PutParameters['output'] {
  const { S3Bucket, S3SseAlgorithm: algorithm, S3SseKmsKeyId: key } = output
  if (output.OutputType.length === 0) throw invalid('OutputS3Configuration.OutputType cannot be empty')
  if (S3Bucket === undefined) throw invalid('OutputS3Configuration.S3Bucket is invalid')
  checkPrefix('OutputS3Configuration', output.S3KeyPrefix, 824)
  const { encryption } = call.database
  // Without a key ID, the server's output key encrypts the files, as it does for exports.
  if (algorithm === 'KMS' && key === undefined && !encryption?.settings.outputKeys?.length)
    throw invalid("OutputS3Configuration.S3SseKmsKeyId cannot be empty when S3SseAlgorithm is 'KMS'")
  if (key !== undefined) {
    if (algorithm === undefined) throw invalid('OutputS3Configuration.S3SseAlgorithm is required with S3SseKmsKeyId')
    if (algorithm === 'AES256') throw invalid("Cannot provide S3SseKmsKeyId when S3SseAlgorithm is 'AES256'")
    checkKeyOwner(key, call)
  }
  return { S3BucketOwner: call.account, ...output, S3Bucket, OutputType: [...new Set(output.OutputType)] }
}

function checkPrefix(configuration: string, prefix: string | undefined, max: number): void {
  if (prefix === undefined || (prefix.length >= 3 && prefix.length <= max)) return
  throw invalid(`${configuration}.S3KeyPrefix must have between 3 and ${max} characters`)
}

function invalid(problem: string): Error {
  return validation(`Invalid Request: ${problem}`)
}
