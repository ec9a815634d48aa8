/** Words the preview and the report of a revert. */

import type { Item } from '../../data/model/item.ts'
import { formatCount } from '../transfer/progress.ts'
import { showTime } from './times.ts'

type Count = `${'Reverted' | 'Merged' | 'Overwritten' | 'Unchanged' | 'Expired' | 'Skipped'}ItemCount`

/** The BulkOperationDescription of a revert. Times are epoch seconds. */
export type Operation = {
  BulkOperationArn: string
  BulkOperationStatus: string
  EndTime?: number
  TableDetails: { TableName: string }[]
  ProcessedItemCount: number
  FailureMessage?: string
  Revert: Record<Count | 'RevertFromTime' | 'RevertToTime' | 'CollectedPercent', number> & {
    OnConflict: keyof typeof CONFLICTS
    DryRun: boolean
    ChangedItemCounts?: Record<'INSERT' | 'MODIFY' | 'REMOVE', number>
    UndoFromTime?: number
    UndoToTime?: number
  }
}

/** A sample or a skipped item. */
export type Listed = { EventName: string; Key: Item; Before?: Item; After?: Item; Message?: string }

const CONFLICTS = {
  SKIP: 'An item that was written after the period is skipped.',
  MERGE: 'An item that was written after the period gets back only the attributes that nobody has changed since.',
  OVERWRITE: 'An item that was written after the period is overwritten, so THAT LATER WRITE IS LOST.',
}

const OUTCOMES: Record<Count, string> = {
  RevertedItemCount: 'reverted',
  MergedItemCount: 'merged with later writes',
  OverwrittenItemCount: 'reverted in place of later writes',
  UnchangedItemCount: 'already as before',
  ExpiredItemCount: 'left out, because their TTL has passed',
  SkippedItemCount: 'skipped',
}

const SHOWN_LENGTH = 300

export function changesOf({ Revert }: Operation): number {
  return Object.values(Revert.ChangedItemCounts ?? {}).reduce((sum, count) => sum + count, 0)
}

/** Returns the counts, and what the revert will do. */
export function previewLines(table: string, preview: Operation): [counts: string, consequences: string] {
  const { RevertFromTime, RevertToTime, ChangedItemCounts, ExpiredItemCount, OnConflict } = preview.Revert
  const { INSERT, MODIFY, REMOVE } = ChangedItemCounts!
  const period = `from ${timeOf(RevertFromTime)} until ${timeOf(RevertToTime)}`
  const counts = [
    `The revert selects ${formatCount(changesOf(preview), 'item')} of ${table} that changed ${period}.`,
    ...countLines([
      [MODIFY, 'modified, to be put back'],
      [REMOVE, 'deleted, to be put back'],
      [INSERT, 'inserted, to be deleted'],
      [ExpiredItemCount, 'of these will be left out, because their TTL has passed'],
    ]),
  ]
  const consequences = [
    'Good writes within the period are reverted too, unless --only or --filter leaves them out.',
    CONFLICTS[OnConflict],
    'Triggers will fire for each reverted item, and streams and other regions will see ordinary writes.',
  ]
  return [counts.join('\n'), consequences.join('\n')]
}

export function listedLine({ EventName, Key, Before, After, Message }: Listed): string {
  const images = Object.entries({ before: Before, after: After }).flatMap(([name, image]) =>
    image ? `\n    ${name}: ${shortened(jsonOf(image))}` : [],
  )
  return `  ${EventName} ${jsonOf(Key)}${Message ? ` ${Message}` : ''}${images.join('')}`
}

export function reportLines(table: string, done: Operation): string {
  const { Revert, BulkOperationStatus: status } = done
  const left = changesOf(done) - done.ProcessedItemCount
  const verdicts: Record<string, string> = {
    COMPLETED: 'The revert is complete.',
    COMPLETED_WITH_ERRORS: `The revert is incomplete, because it has skipped items.${Revert.OnConflict === 'SKIP' ? ' To repair those that were written later, repeat it with --on-conflict merge or overwrite.' : ''}`,
    CANCELLED: 'The revert was cancelled. To finish it, repeat it with the same times.',
  }
  const lines = [
    verdicts[status] ?? `The revert has failed: ${done.FailureMessage}`,
    `  Its period is --from ${timeOf(Revert.RevertFromTime)} --to ${timeOf(Revert.RevertToTime)}.`,
    ...countLines(Object.entries(OUTCOMES).map(([name, text]) => [Revert[name as Count], text])),
    ...countLines([[left, 'not reached']]),
  ]
  if (Revert.UndoFromTime === undefined) return lines.join('\n')
  const undo = `  tavola revert ${table} --from ${timeOf(Revert.UndoFromTime)} --to ${timeOf(Revert.UndoToTime!)}`
  return [
    ...lines,
    'This command undoes the revert, and also the other writes that were made while it ran:',
    undo,
  ].join('\n')
}

function countLines(counts: [number, string][]): string[] {
  return counts.filter(([count]) => count > 0).map(([count, text]) => `  ${formatCount(count)} ${text}`)
}

function timeOf(seconds: number): string {
  return showTime(Math.round(seconds * 1000))
}

/** The control characters that JSON leaves as they are could command a terminal. */
function jsonOf(item: Item): string {
  return JSON.stringify(item).replace(/\p{Cc}/gu, found => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

function shortened(text: string): string {
  return text.length > SHOWN_LENGTH ? `${text.slice(0, SHOWN_LENGTH).toWellFormed()}…` : text
}
