/** Sets or replaces the policy of a table or stream. */
import { operation } from '../../../gateway/operation.ts'
import { checkGrants } from '../../../gateway/permissions/grants.ts'
import { canonicalPolicy } from '../../../gateway/permissions/policy-document.ts'
import { resourceArn, revisionId } from '../../../gateway/shape/common.ts'
import { boolean, required, string, structure } from '../../../gateway/shape/shape.ts'
import { checkExists } from '../tables/in-use.ts'
import { checkRevision, findHolder, nextRevision, policyOf, withPolicy } from './resource.ts'

/** An equivalent policy changes nothing and keeps its revision. */
export const putResourcePolicy = operation({
  name: 'PutResourcePolicy',
  kind: 'table',
  input: structure({
    ResourceArn: required(resourceArn),
    Policy: required(string()),
    ExpectedRevisionId: revisionId,
    ConfirmRemoveSelfResourceAccess: boolean(),
  }),
  permissions: (input, resources, action) => {
    const newPolicy = { document: input.Policy, mayLockOut: input.ConfirmRemoveSelfResourceAccess === true }
    return [{ action, resource: resources.stream(input.ResourceArn), newPolicy }]
  },
  async handle({ ResourceArn, Policy, ExpectedRevisionId }, call) {
    const document = canonicalPolicy(Policy)
    const { table, label } = findHolder(call, ResourceArn)
    const changed = await call.database.tables.change(table.name, (current, now) => {
      checkExists(current)
      const present = policyOf(current, label)
      const isSame = present?.document === document
      if (!isSame) checkGrants(document, label === undefined ? 'table' : 'stream')
      checkRevision(current, present, ExpectedRevisionId)
      if (isSame) return current
      return withPolicy(current, label, { document, revisionId: nextRevision(present, now) })
    })
    return { RevisionId: policyOf(changed, label)!.revisionId }
  },
})
