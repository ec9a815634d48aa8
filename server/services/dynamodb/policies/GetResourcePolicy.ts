/** Returns the policy of a table or stream in canonical form. */
import { operation } from '../../../gateway/operation.ts'
import { resourceArn } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { denied } from '../tables/find.ts'
import { findHolder, noPolicy, policyOf } from './resource.ts'

export const getResourcePolicy = operation({
  name: 'GetResourcePolicy',
  input: structure({ ResourceArn: required(resourceArn) }),
  handle({ ResourceArn }, call) {
    const { table, label } = findHolder(call, ResourceArn)
    const policy = policyOf(table, label)
    if (policy?.document === undefined) throw denied(table.name, noPolicy(ResourceArn))
    return { Policy: policy.document, RevisionId: policy.revisionId }
  },
})
