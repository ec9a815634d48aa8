/** Lists the requested Kinesis destinations, newest first. */

import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { findForControl } from '../tables/find.ts'
import { describeDestination } from './kinesis.ts'

export const describeKinesisStreamingDestination = operation({
  name: 'DescribeKinesisStreamingDestination',
  kind: 'table',
  input: structure({ TableName: required(tableName, MISSING_TABLE_NAME) }),
  permissions: on(namedTable),
  handle({ TableName }, call) {
    const { name, kinesisDestinations = [] } = findForControl(call, TableName)
    return {
      TableName: name,
      KinesisDataStreamDestinations: kinesisDestinations.map(describeDestination),
    }
  },
})
