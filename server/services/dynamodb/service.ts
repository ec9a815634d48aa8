/** Tables and items, and the pages from which the console reads their activity. */
import { DYNAMODB_JSON } from '../../gateway/protocols/aws-json.ts'
import { TABLE_PAGES } from '../../gateway/protocols/pages.ts'
import { api, type Server, type StartedService } from '../../gateway/service.ts'
import { readActivity } from '../../telemetry/activity.ts'
import { tableActivityReport } from './insights/activity.ts'
import { tableCallersReport } from './insights/callers.ts'
import { tableHistoryReport } from './insights/history.ts'
import { contributorInsightsReport } from './insights/report.ts'
import * as operations from './operations.ts'
import { indexProgressPage } from './tables/index-progress.ts'

export function dynamodb(server: Server): StartedService {
  const { callOf, group } = server
  const pages = [
    tableActivityReport(() => readActivity(server)),
    tableHistoryReport(group.readHistory),
    tableCallersReport(group.readCallers),
    contributorInsightsReport({ windows: group.insightsWindows }),
    indexProgressPage(group.clusterStatus, server),
  ]
  return {
    apis: [
      api({ protocol: DYNAMODB_JSON, operations: Object.values(operations), callOf }),
      api({ protocol: TABLE_PAGES, operations: pages, callOf }),
    ],
  }
}
