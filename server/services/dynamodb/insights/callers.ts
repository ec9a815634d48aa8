/** `GET /table-callers?table=T`: who has recently used a table, or all tables of the account, on all API servers. */

import { operation } from '../../../gateway/operation.ts'
import { tableName } from '../../../gateway/shape/common.ts'
import { structure } from '../../../gateway/shape/shape.ts'
import type { CallerReader } from '../../../telemetry/history/cluster-history.ts'
import { findForControl } from '../tables/find.ts'

/** The report names callers and attributes, so it needs a permission for each table, as the busiest keys do. */
const ACTION = 'dynamodb:DescribeContributorInsights'

export function tableCallersReport(read: CallerReader) {
  return operation({
    name: 'TableCallers',
    kind: 'control',
    http: { path: '/table-callers' },
    input: structure({ table: tableName }),
    permissions: ({ table }, resources) =>
      (table === undefined ? resources.allTables() : [resources.table(table)]).map(resource => ({
        action: ACTION,
        resource,
      })),
    async handle({ table }, call) {
      const { account } = call
      const id = table === undefined ? undefined : findForControl(call, table).id
      return { account, ...(await read({ account, table: id })) }
    },
  })
}
