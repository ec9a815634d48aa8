/** This operation knows only global tables of version 2017.11.29, so none is ever found. */

import { operation } from '../../../gateway/operation.ts'
import { on } from '../../../gateway/permissions/declare.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { globalSettingsNotFound, globalTableName, namedGlobalTable } from './global-table.ts'

export const describeGlobalTableSettings = operation({
  name: 'DescribeGlobalTableSettings',
  kind: 'table',
  input: structure({ GlobalTableName: required(globalTableName) }),
  permissions: on(namedGlobalTable),
  handle({ GlobalTableName }) {
    throw globalSettingsNotFound(GlobalTableName)
  },
})
