/** Tavola has no global tables, so none is ever found. */
import { operation } from '../../../gateway/operation.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { globalSettingsNotFound, globalTableName } from './global-table.ts'

export const describeGlobalTableSettings = operation({
  name: 'DescribeGlobalTableSettings',
  input: structure({ GlobalTableName: required(globalTableName) }),
  handle({ GlobalTableName }) {
    throw globalSettingsNotFound(GlobalTableName)
  },
})
