/** Accepts the destination and marks it as failed, as DynamoDB does for a stream that it cannot reach. */

import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { findForControl } from '../tables/find.ts'
import { checkExists } from '../tables/in-use.ts'
import { kinesisConfiguration, kinesisStreamArn, withDestination } from './kinesis.ts'

export const enableKinesisStreamingDestination = operation({
  name: 'EnableKinesisStreamingDestination',
  kind: 'table',
  input: structure({
    TableName: required(tableName, MISSING_TABLE_NAME),
    StreamArn: required(kinesisStreamArn),
    EnableKinesisStreamingConfiguration: kinesisConfiguration('EnableKinesisStreamingConfiguration'),
  }),
  permissions: on(namedTable),
  async handle({ TableName, StreamArn, EnableKinesisStreamingConfiguration: configuration = {} }, call) {
    const { name } = findForControl(call, TableName)
    const precision = configuration.ApproximateCreationDateTimePrecision
    await call.database.tables.change(name, current => {
      checkExists(current)
      return withDestination(current, { streamArn: StreamArn, precision })
    })
    return {
      TableName: name,
      StreamArn,
      DestinationStatus: 'ENABLING',
      EnableKinesisStreamingConfiguration: configuration,
    }
  },
})
