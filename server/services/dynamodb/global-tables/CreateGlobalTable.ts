/** Refuses global tables of version 2017.11.29, as DynamoDB does. */
import { operation } from '../../../gateway/operation.ts'
import { list, required, structure } from '../../../gateway/shape/shape.ts'
import { globalTableName, regionName, versionNotSupported } from './global-table.ts'

export const createGlobalTable = operation({
  name: 'CreateGlobalTable',
  input: structure({
    GlobalTableName: required(globalTableName),
    ReplicationGroup: required(list(structure({ RegionName: regionName }, { name: 'Replica' }))),
  }),
  handle() {
    throw versionNotSupported()
  },
})
