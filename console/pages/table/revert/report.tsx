/** The progress of a revert, and then its report. */
import { number, plural } from '../../../model/format.ts'
import { isRunning, periodOf, type RevertOperation, undoValues } from '../../../model/revert.ts'
import { Button } from '../../../ui/controls.tsx'
import { Card, Grid } from '../../../ui/layout.tsx'
import { SkippedItems } from './item-lists.tsx'
import { type OperationProps, RevertProgress } from './state.tsx'

const RESULTS = [
  ['Reverted', 'RevertedItemCount'],
  ['Merged with a later write', 'MergedItemCount'],
  ['Overwritten', 'OverwrittenItemCount'],
  ['Already as before', 'UnchangedItemCount'],
  ['Expired, and left deleted', 'ExpiredItemCount'],
  ['Skipped', 'SkippedItemCount'],
] as const

export function ReportCard({ operation, onChange, onEdit }: OperationProps) {
  const { Revert } = operation
  const hasEnded = !isRunning(operation)
  const undo = undoValues(operation)
  return (
    <Card title="Revert" note={`The period is ${periodOf(operation)}.`}>
      <RevertProgress operation={operation} onChange={onChange} />
      {hasEnded ? (
        <Verdict operation={operation} />
      ) : (
        <p class="muted">You can leave this page in the meantime. Cancelling keeps what has been written.</p>
      )}
      <Grid
        label="Results"
        rows={[...RESULTS]}
        columns={[
          ['Result', ([text]) => text],
          ['Items', ([, count]) => number(Revert[count]), 'right'],
        ]}
      />
      {hasEnded && Revert.SkippedItemCount > 0 && <SkippedItems operation={operation} />}
      {undo && (
        <div class="notice neutral">
          <p>
            To undo this revert, revert from <strong>{undo.from}</strong> to <strong>{undo.to}</strong>. That also
            reverts your application's writes in this period.
          </p>
          <Button onClick={() => onEdit(undo)}>Undo this revert</Button>
        </div>
      )}
    </Card>
  )
}

function Verdict({
  operation: { BulkOperationStatus: state, ProcessedItemCount, Revert },
}: {
  operation: RevertOperation
}) {
  const processed = plural(ProcessedItemCount, 'item')
  if (state === 'COMPLETED') return <p class="notice good">The revert is complete.</p>
  return (
    <p class="notice warn">
      {state === 'COMPLETED_WITH_ERRORS'
        ? `The revert is incomplete. It skipped ${number(Revert.SkippedItemCount)} of ${processed}.`
        : `The revert is incomplete. It stopped after ${processed}, and what it has written stays.`}
    </p>
  )
}
