import { operation } from '../../../gateway/operation.ts'
import { anyResource, on } from '../../../gateway/permissions/declare.ts'
import { structure } from '../../../gateway/shape/shape.ts'

const CACHE_MINUTES = 24 * 60

/** Returns the address that the client has used, so that endpoint discovery never sends it elsewhere. */
export const describeEndpoints = operation({
  name: 'DescribeEndpoints',
  kind: 'table',
  input: structure({}),
  permissions: on(anyResource, 'owner'),
  handle(_input, { host = 'localhost' }) {
    return { Endpoints: [{ Address: host, CachePeriodInMinutes: CACHE_MINUTES }] }
  },
})
