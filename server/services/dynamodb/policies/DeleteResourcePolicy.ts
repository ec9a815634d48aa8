/** Removes the policy of a table or stream. It also succeeds if there is no policy. */

import type { ResourcePolicy } from '../../../data/model/table.ts'
import { operation } from '../../../gateway/operation.ts'
import { on, streamIn } from '../../../gateway/permissions/declare.ts'
import { resourceArn, revisionId } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { checkExists } from '../tables/in-use.ts'
import { checkRevision, findHolder, nextRevision, policyOf, withPolicy } from './resource.ts'

/** Returns the removed revision or, if the policy was removed earlier, the revision of that removal. */
export const deleteResourcePolicy = operation({
  name: 'DeleteResourcePolicy',
  kind: 'table',
  input: structure({ ResourceArn: required(resourceArn), ExpectedRevisionId: revisionId }),
  permissions: on(streamIn('ResourceArn')),
  async handle({ ResourceArn, ExpectedRevisionId }, call) {
    const { table, label } = findHolder(call, ResourceArn)
    let removed: ResourcePolicy | undefined
    await call.database.tables.change(table.name, (current, now) => {
      checkExists(current)
      removed = policyOf(current, label)
      checkRevision(current, removed, ExpectedRevisionId)
      if (removed?.document === undefined) return current
      return withPolicy(current, label, { revisionId: nextRevision(removed, now) })
    })
    return { RevisionId: removed?.revisionId }
  },
})
