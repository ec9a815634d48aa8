/** Starts or stops counting the hot keys of a table or global index. */

import type { ContributorInsights, TableRecord } from '../../../data/model/table.ts'
import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { indexName, MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { enumeration, required, structure } from '../../../gateway/shape/shape.ts'
import { findForControl } from '../tables/find.ts'
import { changeInsights, checkEnableable, insightsSubject } from './insights.ts'

/** The response says ENABLING or DISABLING, as in DynamoDB, although the change is already complete. */
export const updateContributorInsights = operation({
  name: 'UpdateContributorInsights',
  kind: 'table',
  input: structure({
    TableName: required(tableName, MISSING_TABLE_NAME),
    IndexName: indexName,
    ContributorInsightsAction: required(enumeration(['ENABLE', 'DISABLE'])),
    ContributorInsightsMode: enumeration(['ACCESSED_AND_THROTTLED_KEYS', 'THROTTLED_KEYS']),
  }),
  permissions: on(namedTable),
  async handle({ TableName, IndexName, ContributorInsightsAction: action, ContributorInsightsMode: mode }, call) {
    const { name } = findForControl(call, TableName)
    let before: ContributorInsights | undefined
    let after: ContributorInsights | undefined
    await call.database.tables.change(name, (current, now) => {
      const subject = insightsSubject(current, IndexName)
      if (action === 'ENABLE') checkEnableable(current, subject)
      before = subject.contributorInsights
      after = changeInsights(before, action, mode, now)
      return after === before ? current : withInsights(current, IndexName, after)
    })
    const done = action === 'ENABLE' ? 'ENABLED' : 'DISABLED'
    const underWay = action === 'ENABLE' ? 'ENABLING' : 'DISABLING'
    return {
      TableName: name,
      IndexName,
      ContributorInsightsStatus: after === before ? done : underWay,
      ContributorInsightsMode: after?.mode,
    }
  },
})

function withInsights(
  table: TableRecord,
  indexName: string | undefined,
  contributorInsights: ContributorInsights | undefined,
): TableRecord {
  if (indexName === undefined) return { ...table, contributorInsights }
  const globalIndexes = table.globalIndexes.map(index =>
    index.name === indexName ? { ...index, contributorInsights } : index,
  )
  return { ...table, globalIndexes }
}
