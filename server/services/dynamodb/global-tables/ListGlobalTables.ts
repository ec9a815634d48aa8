/** Tavola has no global tables, so the list is empty. */
import { operation } from '../../../gateway/operation.ts'
import { integer, structure } from '../../../gateway/shape/shape.ts'
import { globalTableName, regionName } from './global-table.ts'

export const listGlobalTables = operation({
  name: 'ListGlobalTables',
  input: structure({
    ExclusiveStartGlobalTableName: globalTableName,
    Limit: integer({ min: 1 }),
    RegionName: regionName,
  }),
  handle() {
    return { GlobalTables: [] }
  },
})
