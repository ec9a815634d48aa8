/** `GET /table-history?table=T&range=R&after=SECONDS`: the recent requests of a table, summed over all API servers. */

import { operation } from '../../../gateway/operation.ts'
import { READ_METRICS } from '../../../gateway/permissions/declare.ts'
import { tableName } from '../../../gateway/shape/common.ts'
import { enumeration, required, string, structure } from '../../../gateway/shape/shape.ts'
import type { HistoryReader } from '../../../telemetry/history/cluster-history.ts'
import { RANGES, type Range } from '../../../telemetry/history/request-history.ts'
import { findForControl } from '../tables/find.ts'

export function tableHistoryReport(read: HistoryReader) {
  return operation({
    name: 'TableHistory',
    kind: 'control',
    http: { path: '/table-history' },
    input: structure({
      table: required(tableName),
      range: enumeration(Object.keys(RANGES) as Range[]),
      after: string({ pattern: '[0-9]{1,12}' }),
    }),
    permissions: () => [READ_METRICS],
    async handle({ table, range = 'hour', after = '0' }, call) {
      return read(findForControl(call, table).id, range, Number(after) * 1000)
    },
  })
}
