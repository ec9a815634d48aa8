/** Returns the policy of a table or stream in canonical form. */

import { operation } from '../../../gateway/operation.ts'
import { on, streamIn } from '../../../gateway/permissions/declare.ts'
import { resourceArn } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import { findHolder, noPolicy, policyOf } from './resource.ts'

export const getResourcePolicy = operation({
  name: 'GetResourcePolicy',
  kind: 'table',
  input: structure({ ResourceArn: required(resourceArn) }),
  permissions: on(streamIn('ResourceArn')),
  handle({ ResourceArn }, call) {
    const { table, label } = findHolder(call, ResourceArn)
    const policy = policyOf(table, label)
    if (policy?.document === undefined) throw maybeStale(table.name, noPolicy(ResourceArn))
    return { Policy: policy.document, RevisionId: policy.revisionId }
  },
})
