/** Previews a revert, asks for a confirmation, follows the revert to its end, and reports what it has done. */

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { FatalError } from '../../base/fatal-error.ts'
import type { Item } from '../../data/model/item.ts'
import { type Endpoint, hasCode } from '../transfer/endpoint.ts'
import { Meter, type Progress } from '../transfer/progress.ts'
import { changesOf, type Listed, listedLine, type Operation, previewLines, reportLines } from './revert-texts.ts'
import { parsePastTime } from './times.ts'

/** The members of StartBulkRevertItems that the user chooses, apart from the times. */
export type RevertRequest = {
  TableName: string
  EventNames?: string[]
  FilterExpression?: string
  ExpressionAttributeNames?: Record<string, string>
  ExpressionAttributeValues?: Item
  OnConflict: string
  MaxWriteRequestUnits?: number
}

export type RevertOptions = {
  from: string
  to: string
  isDryRun?: boolean
  progress: Pick<Progress, 'say' | 'show'>
  /** Rejects unless the user agrees. */
  confirm(): Promise<void>
  /** It cancels the running operation. */
  interrupt?: AbortSignal
}

const FIRST_POLL_MS = 50
const LAST_POLL_MS = 1000

/** Returns whether the revert is complete. Errors: FatalError. */
export async function revert(endpoint: Endpoint, request: RevertRequest, options: RevertOptions): Promise<boolean> {
  const { progress } = options
  // The first answer also shows the server's time, from which relative times count.
  await checkRecovery(endpoint, request.TableName)
  const now = endpoint.now()
  const RevertFromTime = parsePastTime('--from', options.from, now) / 1000
  const asked = /^\s*now\s*$/i.test(options.to) ? undefined : parsePastTime('--to', options.to, now) / 1000
  const preview = await run(endpoint, { ...request, RevertFromTime, RevertToTime: asked, DryRun: true }, options)
  if (preview.BulkOperationStatus !== 'COMPLETED')
    throw new FatalError(`Nothing was changed, because the preview did not finish: ${preview.FailureMessage}`)
  const [counts, consequences] = previewLines(request.TableName, preview)
  progress.say(counts)
  if (changesOf(preview) === preview.Revert.ExpiredItemCount) return true
  await printList(endpoint, preview, 'SAMPLES', options)
  progress.say(consequences)
  if (options.isDryRun) return true
  await options.confirm()
  options.interrupt?.throwIfAborted()
  const done = await run(endpoint, { ...request, RevertFromTime, RevertToTime: preview.Revert.RevertToTime }, options)
  try {
    if (done.Revert.SkippedItemCount > 0) await printList(endpoint, done, 'SKIPPED', options)
  } finally {
    progress.say(reportLines(request.TableName, done))
  }
  return done.BulkOperationStatus === 'COMPLETED'
}

async function checkRecovery(endpoint: Endpoint, TableName: string): Promise<void> {
  type Described = {
    ContinuousBackupsDescription: { PointInTimeRecoveryDescription: { PointInTimeRecoveryStatus: string } }
  }
  try {
    const { ContinuousBackupsDescription: backups } = await endpoint.call<Described>('DescribeContinuousBackups', {
      TableName,
    })
    if (backups.PointInTimeRecoveryDescription.PointInTimeRecoveryStatus === 'ENABLED') return
  } catch (error) {
    // The revert does not need this permission, and the server checks the same.
    if (hasCode(error, 'AccessDeniedException')) return
    if (!hasCode(error, 'TableNotFoundException')) throw error
    throw new FatalError(`There is no table ${TableName}. If it was deleted, \`tavola undelete\` may bring it back.`)
  }
  throw new FatalError(
    `The table ${TableName} has no history, because its point-in-time recovery is off. Restore a backup instead.`,
  )
}

/** Starts an operation, and resolves with its last description. */
async function run(endpoint: Endpoint, input: object, { progress, interrupt }: RevertOptions): Promise<Operation> {
  const call = async (name: string, input: object) =>
    (await endpoint.call<{ BulkOperationDescription: Operation }>(name, input)).BulkOperationDescription
  let operation = await call('StartBulkRevertItems', { ...input, ClientToken: randomUUID() })
  const { BulkOperationArn } = operation
  if (!operation.Revert.DryRun)
    progress.say(`The revert ${BulkOperationArn} has begun. Ctrl-C cancels it. It continues if the connection is lost.`)
  const meter = new Meter('item')
  const hide = progress.show(() =>
    operation.Revert.ChangedItemCounts
      ? `Reverting: ${meter.text(changesOf(operation))}`
      : `Reading the history: ${operation.Revert.CollectedPercent}%`,
  )
  try {
    for (
      let pauseMs = FIRST_POLL_MS;
      operation.EndTime === undefined;
      pauseMs = Math.min(1.5 * pauseMs, LAST_POLL_MS)
    ) {
      if (interrupt?.aborted && operation.BulkOperationStatus === 'IN_PROGRESS')
        await cancel(endpoint, BulkOperationArn)
      await sleep(pauseMs)
      operation = await call('DescribeBulkOperation', { BulkOperationArn })
      meter.count = operation.ProcessedItemCount
    }
    return operation
  } finally {
    hide()
  }
}

async function cancel(endpoint: Endpoint, BulkOperationArn: string): Promise<void> {
  await endpoint.call('CancelBulkOperation', { BulkOperationArn }).catch(error => {
    // The operation has just ended.
    if (!hasCode(error, 'ValidationException')) throw error
  })
}

async function printList(
  endpoint: Endpoint,
  operation: Operation,
  List: 'SAMPLES' | 'SKIPPED',
  { progress }: RevertOptions,
) {
  const request = {
    TableName: operation.TableDetails[0]!.TableName,
    BulkOperationArn: operation.BulkOperationArn,
    List,
  }
  progress.say(List === 'SAMPLES' ? 'Samples, with the attributes that differ:' : 'Skipped items:')
  try {
    let page: { Items?: Listed[]; NextToken?: string } = {}
    do {
      page = await endpoint.call('ListBulkRevertItems', { ...request, NextToken: page.NextToken })
      for (const listed of page.Items!) progress.say(listedLine(listed))
    } while (page.NextToken)
  } catch (error) {
    if (!hasCode(error, 'AccessDeniedException')) throw error
    progress.say('  They are not shown, because the key may not scan the table.')
  }
}
