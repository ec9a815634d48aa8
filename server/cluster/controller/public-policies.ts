/** Reports public resource policies. The API refuses them, but stored ones stay in force. */

import { qualifiedName } from '../../data/model/account.ts'
import { hasStreamLabel, type ResourcePolicy, type TableRecord } from '../../data/model/table.ts'
import { isPublicPolicy } from '../../data/policy/public-access.ts'
import type { Problem } from '../state/problems/problem.ts'

export function publicPolicyProblems(tables: Iterable<TableRecord | undefined>): Problem[] {
  return [...new Set(tables)].flatMap(table => {
    if (!table || table.status === 'DELETING') return []
    const name = qualifiedName(table)
    const streams = Object.entries(table.streamPolicies ?? {}).filter(([label]) => hasStreamLabel(table, label))
    return [
      ...problemOf(name, name, table.resourcePolicy),
      ...streams.flatMap(([label, policy]) => problemOf(name, `stream ${label} of ${name}`, policy)),
    ]
  })
}

function problemOf(table: string, holder: string, policy: ResourcePolicy | undefined): Problem[] {
  if (policy?.document === undefined || !isPublicPolicy(policy.document)) return []
  const what = `the resource policy of ${holder} is public: it may admit any account`
  const doing = 'replace it with a policy that names its principals, or delete it'
  return [{ reason: 'PublicPolicy', level: 'note', table, what, doing }]
}
