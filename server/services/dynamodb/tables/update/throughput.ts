/** Applies changes of the billing mode and of the table's provisioned throughput. */
import { invalidParameter } from '../../../../data/model/errors.ts'
import type { GlobalIndexRecord, TableRecord } from '../../../../data/model/table.ts'
import { DAY, formatTime, since, subscriberLimit } from '../limits.ts'
import { defaultWarmThroughput, maxWarmThroughput } from '../on-demand.ts'
import type { ThroughputRequest, UpdateRequest } from '../request.ts'
import { changeThroughput, checkBilling, checkMaximum, NO_THROUGHPUT, provisioned } from '../throughput.ts'
import { type Change, type Context, updating } from './change.ts'

const MAX_SWITCHES = 4

export function changeBilling(change: Change, request: UpdateRequest, context: Context): Change {
  const { billingMode } = change.record
  const { BillingMode: mode = billingMode, ProvisionedThroughput: requested } = request
  if (mode !== billingMode) {
    return mode === 'PAY_PER_REQUEST'
      ? toPayPerRequest(change, context.now)
      : toProvisioned(change, requested!, request, context)
  }
  if (!requested) return change
  checkBilling(mode, requested)
  checkMaximum(requested, context.call)
  const throughput = changeThroughput(change.record.throughput, requested, {}, context.now)
  const warmThroughput = maxWarmThroughput(change.record.warmThroughput, defaultWarmThroughput(mode, throughput))
  const { lastIncrease, lastDecrease } = throughput
  const shown = { throughput: { ...change.record.throughput, lastIncrease, lastDecrease } }
  return updating(change, 'THROUGHPUT', { throughput, warmThroughput }, shown)
}

function toPayPerRequest(change: Change, now: number): Change {
  const switches = since(change.record.payPerRequestSwitches, now - DAY)
  checkSwitches(switches)
  const free = <T extends TableRecord | GlobalIndexRecord>(record: T): T => ({
    ...record,
    throughput: { ...record.throughput, ...NO_THROUGHPUT },
    warmThroughput: maxWarmThroughput(record.warmThroughput, defaultWarmThroughput('PAY_PER_REQUEST', NO_THROUGHPUT)),
  })
  const next: TableRecord = {
    ...free(change.record),
    globalIndexes: change.record.globalIndexes.map(free),
    billingMode: 'PAY_PER_REQUEST',
    lastUpdateToPayPerRequest: now,
    payPerRequestSwitches: [...switches, now],
  }
  const { billingMode, throughput, globalIndexes } = next
  return updating(change, 'BILLING_MODE', next, { billingMode, throughput, globalIndexes })
}

function checkSwitches(switches: number[]): void {
  if (switches.length < MAX_SWITCHES) return
  throw subscriberLimit(
    `Update to PayPerRequest mode are limited to ${MAX_SWITCHES} times in 1 day(s). Last update at ${formatTime(switches.at(-1)!)}. Next update can be made at ${formatTime(switches[0]! + DAY)}`,
  )
}

/** Removes the on-demand maximums. `changeIndexes` sets the throughput of the indexes. */
function toProvisioned(
  change: Change,
  requested: ThroughputRequest,
  request: UpdateRequest,
  { call }: Context,
): Change {
  checkMaximum(requested, call)
  const updates = (request.GlobalSecondaryIndexUpdates ?? []).map(update => update.Update)
  const given = new Set(updates.filter(update => update?.ProvisionedThroughput).map(update => update!.IndexName))
  const missing = change.record.globalIndexes
    .filter(({ name, status, vector }) => !vector && status !== 'DELETING' && !given.has(name))
    .map(({ name }) => name)
  if (missing.length > 0)
    throw invalidParameter(`ProvisionedThroughput must be specified for index: ${missing.join(',')}`)
  const throughput = { ...change.record.throughput, ...provisioned(requested) }
  const next: Partial<TableRecord> = {
    billingMode: 'PROVISIONED',
    throughput,
    warmThroughput: maxWarmThroughput(change.record.warmThroughput, defaultWarmThroughput('PROVISIONED', throughput)),
    onDemandThroughput: undefined,
    globalIndexes: change.record.globalIndexes.map(index => ({ ...index, onDemandThroughput: undefined })),
  }
  return updating(change, 'BILLING_MODE', next, next)
}
