import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { findForControl } from './find.ts'

export const describeTimeToLive = operation({
  name: 'DescribeTimeToLive',
  kind: 'table',
  input: structure({ TableName: required(tableName, MISSING_TABLE_NAME) }),
  permissions: on(namedTable),
  handle({ TableName }, call) {
    const { status, timeToLive } = findForControl(call, TableName)
    if (status === 'CREATING' || status === 'DELETING') {
      throw validation(
        `Cannot describe time to live while table is in ${status} state: Current table state is ${status}`,
      )
    }
    return {
      TimeToLiveDescription: timeToLive?.enabled
        ? { TimeToLiveStatus: 'ENABLED', AttributeName: timeToLive.attribute }
        : { TimeToLiveStatus: 'DISABLED' },
    }
  },
})
