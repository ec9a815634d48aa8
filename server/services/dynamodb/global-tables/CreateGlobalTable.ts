/** Refuses global tables of version 2017.11.29, as DynamoDB does. */

import { operation } from '../../../gateway/operation.ts'
import { on } from '../../../gateway/permissions/declare.ts'
import { list, required, structure } from '../../../gateway/shape/shape.ts'
import { globalTableName, namedGlobalTable, regionName, versionNotSupported } from './global-table.ts'

export const createGlobalTable = operation({
  name: 'CreateGlobalTable',
  kind: 'table',
  input: structure({
    GlobalTableName: required(globalTableName),
    ReplicationGroup: required(list(structure({ RegionName: regionName }, { name: 'Replica' }))),
  }),
  permissions: on(namedGlobalTable),
  handle() {
    throw versionNotSupported()
  },
})
