/** Keeps UpdateTable from raising an on-demand maximum or a warm throughput above the quota of one table or index. */

import type { CapacitySettings } from '../../../../data/capacity/limits.ts'
import type { TableRecord } from '../../../../data/model/table.ts'
import type { Call } from '../../../../gateway/operation.ts'
import { subscriberLimit, unitQuotas } from '../limits.ts'
import type { IndexThroughputRequest, UpdateRequest } from '../request.ts'

type Requested = Pick<IndexThroughputRequest, 'OnDemandThroughput' | 'WarmThroughput'>

const ACCESSES = [
  { name: 'Read', access: 'read' },
  { name: 'Write', access: 'write' },
] as const

/** A value that is already above the quota may be sent again. Errors: LimitExceededException. */
export function checkRaises(table: TableRecord, request: UpdateRequest, call: Call): void {
  checkPart(request, table, undefined, call)
  for (const { Update } of request.GlobalSecondaryIndexUpdates ?? []) {
    const index = table.globalIndexes.find(({ name }) => name === Update?.IndexName)
    if (Update && index) checkPart(Update, index, index.name, call)
  }
}

function checkPart(requested: Requested, current: CapacitySettings, index: string | undefined, call: Call): void {
  for (const { name, access } of ACCESSES) {
    const check = (what: string, wanted = 0, present = 0) => {
      if (wanted <= present || wanted <= unitQuotas(call).table) return
      throw subscriberLimit(
        `Requested ${what} exceeds TableMax${name}CapacityUnits of the account in region ${call.region}`,
      )
    }
    const maximum = `Max${name}RequestUnits` as const
    check(
      `${maximum} for OnDemandThroughput for ${index === undefined ? 'table' : `index : ${index}`}`,
      requested.OnDemandThroughput?.[maximum],
      current.onDemandThroughput?.[maximum],
    )
    const warm = `${name}UnitsPerSecond` as const
    check(
      `${warm} for WarmThroughput for ${index === undefined ? 'table' : `index ${index}`}`,
      requested.WarmThroughput?.[warm],
      current.warmThroughput[access],
    )
  }
}
