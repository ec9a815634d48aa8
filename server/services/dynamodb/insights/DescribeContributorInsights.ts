/** Tells whether hot keys are counted. `GET /contributor-insights` returns the counts. */

import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { indexName, MISSING_TABLE_NAME, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { findForControl } from '../tables/find.ts'
import { SECOND } from '../tables/limits.ts'
import { insightsSubject, ruleNames } from './insights.ts'

export const describeContributorInsights = operation({
  name: 'DescribeContributorInsights',
  kind: 'table',
  input: structure({ TableName: required(tableName, MISSING_TABLE_NAME), IndexName: indexName }),
  permissions: on(namedTable),
  handle({ TableName, IndexName }, call) {
    const table = findForControl(call, TableName)
    const subject = insightsSubject(table, IndexName)
    const insights = subject.contributorInsights
    return {
      TableName: table.name,
      IndexName,
      ContributorInsightsRuleList: ruleNames(table, subject),
      ContributorInsightsStatus: insights?.enabled ? 'ENABLED' : 'DISABLED',
      LastUpdateDateTime: insights && insights.changedAt / SECOND,
      ContributorInsightsMode: insights?.mode,
    }
  },
})
