/** Always fails, because no Kinesis destination ever becomes active. */

import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { findForControl } from '../tables/find.ts'
import { kinesisConfiguration, kinesisStreamArn, wrongDestinationState } from './kinesis.ts'

export const disableKinesisStreamingDestination = operation({
  name: 'DisableKinesisStreamingDestination',
  kind: 'table',
  input: structure({
    TableName: required(tableName, MISSING_TABLE_NAME),
    StreamArn: required(kinesisStreamArn),
    EnableKinesisStreamingConfiguration: kinesisConfiguration('EnableKinesisStreamingConfiguration'),
  }),
  permissions: on(namedTable),
  handle({ TableName, EnableKinesisStreamingConfiguration: configuration }, call) {
    if (configuration !== undefined) {
      throw validation('Stream cannot be disabled using EnableKinesisStreamingConfiguration parameters')
    }
    findForControl(call, TableName)
    throw wrongDestinationState('KinesisStreamingDestination must be ACTIVE to perform DISABLE operation.')
  },
})
