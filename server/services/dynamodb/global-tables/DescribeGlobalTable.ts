/** Tavola has no global tables, so none is ever found. */
import { operation } from '../../../gateway/operation.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { globalTableName, globalTableNotFound } from './global-table.ts'

export const describeGlobalTable = operation({
  name: 'DescribeGlobalTable',
  input: structure({ GlobalTableName: required(globalTableName) }),
  handle({ GlobalTableName }) {
    throw globalTableNotFound(GlobalTableName)
  },
})
