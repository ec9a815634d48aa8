/** This operation knows only global tables of version 2017.11.29, so none is ever found. */

import { operation } from '../../../gateway/operation.ts'
import { on } from '../../../gateway/permissions/declare.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { globalTableName, globalTableNotFound, namedGlobalTable } from './global-table.ts'

export const describeGlobalTable = operation({
  name: 'DescribeGlobalTable',
  kind: 'table',
  input: structure({ GlobalTableName: required(globalTableName) }),
  permissions: on(namedGlobalTable),
  handle({ GlobalTableName }) {
    throw globalTableNotFound(GlobalTableName)
  },
})
