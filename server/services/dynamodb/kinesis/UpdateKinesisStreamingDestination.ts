/** Always fails, because no Kinesis destination ever becomes active. */

import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { findForControl } from '../tables/find.ts'
import { kinesisConfiguration, kinesisStreamArn, wrongDestinationState } from './kinesis.ts'

export const updateKinesisStreamingDestination = operation({
  name: 'UpdateKinesisStreamingDestination',
  kind: 'table',
  input: structure({
    TableName: required(tableName, MISSING_TABLE_NAME),
    StreamArn: required(kinesisStreamArn),
    UpdateKinesisStreamingConfiguration: kinesisConfiguration('UpdateKinesisStreamingConfiguration'),
  }),
  permissions: on(namedTable),
  handle({ TableName, StreamArn, UpdateKinesisStreamingConfiguration: configuration }, call) {
    if (configuration?.ApproximateCreationDateTimePrecision === undefined) {
      throw validation(
        'Streaming destination cannot be updated with given parameters: UpdateKinesisStreamingConfiguration cannot be null or contain only null values',
      )
    }
    const { name } = findForControl(call, TableName)
    throw wrongDestinationState(
      `Kinesis streaming is not in ACTIVE state. Updates are only allowed in ACTIVE state. TableName: ${name}, kdsArn: ${StreamArn}`,
    )
  },
})
