/** This operation lists only global tables of version 2017.11.29, so the list is empty. */

import { operation } from '../../../gateway/operation.ts'
import { anyResource, on } from '../../../gateway/permissions/declare.ts'
import { integer, structure } from '../../../gateway/shape/shape.ts'
import { globalTableName, regionName } from './global-table.ts'

export const listGlobalTables = operation({
  name: 'ListGlobalTables',
  kind: 'table',
  input: structure({
    ExclusiveStartGlobalTableName: globalTableName,
    Limit: integer({ min: 1 }),
    RegionName: regionName,
  }),
  permissions: on(anyResource),
  handle() {
    return { GlobalTables: [] }
  },
})
