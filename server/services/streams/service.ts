/** The API of DynamoDB Streams. Storage nodes run `publish/`, which sends the same changes to NATS. */
import { awsJson10 } from '../../gateway/protocols/aws-json.ts'
import { api, type Server, type StartedService } from '../../gateway/service.ts'
import * as operations from './api/operations.ts'

const STREAMS_JSON = awsJson10('DynamoDBStreams_20120810', 'dynamodb')

export function streams({ callOf }: Server): StartedService {
  return { apis: [api({ protocol: STREAMS_JSON, operations: Object.values(operations), callOf })] }
}
