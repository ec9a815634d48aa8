/** The operations of DynamoDB Streams. */
export { describeStream } from './DescribeStream.ts'
export { getRecords } from './GetRecords.ts'
export { getShardIterator } from './GetShardIterator.ts'
export { listStreams } from './ListStreams.ts'
