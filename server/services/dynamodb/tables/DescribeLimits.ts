import { operation } from '../../../gateway/operation.ts'
import { anyResource, on } from '../../../gateway/permissions/declare.ts'
import { structure } from '../../../gateway/shape/shape.ts'
import { unitQuotas } from './limits.ts'

export const describeLimits = operation({
  name: 'DescribeLimits',
  kind: 'table',
  input: structure({}),
  permissions: on(anyResource),
  handle(_, call) {
    const { read, write, table } = unitQuotas(call)
    return {
      AccountMaxReadCapacityUnits: read,
      AccountMaxWriteCapacityUnits: write,
      TableMaxReadCapacityUnits: table,
      TableMaxWriteCapacityUnits: table,
    }
  },
})
