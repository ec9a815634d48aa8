/** `GET /contributor-insights?table=T&index=I`: the figures that AWS shows in CloudWatch. */
import type { Contributor, InsightsTarget, InsightsWindow } from '../../../cluster/router/contributor-insights.ts'
import { indexInsightsTarget, tableInsightsTarget } from '../../../cluster/router/insights-items.ts'
import { operation } from '../../../gateway/operation.ts'
import { indexName, tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { findForControl } from '../tables/find.ts'
import { insightsSubject } from './insights.ts'

/** A table or index where insights are not enabled has no windows. */
export function contributorInsightsReport(insights: {
  windows(target: InsightsTarget): InsightsWindow[] | Promise<InsightsWindow[]>
}) {
  return operation({
    name: 'ContributorInsights',
    kind: 'control',
    http: { path: '/contributor-insights' },
    input: structure({ table: required(tableName), index: indexName }),
    permissions: ({ table, index }, resources) => [
      { action: 'dynamodb:DescribeContributorInsights', resource: resources.table(table, index) },
    ],
    async handle({ table: given, index }, call) {
      const table = findForControl(call, given)
      const subject = insightsSubject(table, index)
      const watched = subject === table ? tableInsightsTarget(table) : indexInsightsTarget(table, subject.id)
      return {
        TableName: table.name,
        IndexName: index,
        ContributorInsightsStatus: watched ? 'ENABLED' : 'DISABLED',
        ContributorInsightsMode: watched?.insights.mode,
        Windows: watched ? (await insights.windows(watched)).map(describeWindow) : [],
      }
    },
  })
}

function describeWindow(window: InsightsWindow): object {
  return {
    From: new Date(window.from).toISOString(),
    To: new Date(window.to).toISOString(),
    MostAccessedPartitionKeys: window.accessedPartitions.map(contributor => describe(contributor, UNITS)),
    MostAccessedItems: window.accessedItems.map(contributor => describe(contributor, UNITS)),
    MostThrottledPartitionKeys: window.throttledPartitions.map(contributor => describe(contributor, THROTTLES)),
    MostThrottledItems: window.throttledItems.map(contributor => describe(contributor, THROTTLES)),
    ThrottlingReasons: window.reasons,
  }
}

/** These are AWS's names. The units are the read units plus three times the write units. */
const UNITS = 'ConsumedThroughputUnits'
const THROTTLES = 'ThrottleCount'

function describe({ keys, value, excess }: Contributor, measure: string): object {
  return { Keys: keys, [measure]: value, AtMostTooHighBy: excess === 0 ? undefined : excess }
}
