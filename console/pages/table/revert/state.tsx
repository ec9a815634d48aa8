/** The state of a dry run or revert, with its progress and the button that cancels it. */
import { number, plural } from '../../../model/format.ts'
import { changedCount, isRunning, type RevertOperation } from '../../../model/revert.ts'
import type { FormValues } from '../../../model/types.ts'
import { Button } from '../../../ui/controls.tsx'
import { useAction, useClient } from '../../../ui/hooks.ts'
import { ProgressBar } from '../../../ui/job-progress.tsx'
import { Badge, Failure, State } from '../../../ui/layout.tsx'

export type OperationProps = {
  operation: RevertOperation
  onChange(): void
  /** Opens the form with these values. */
  onEdit(values: FormValues): void
}

export function RevertState({ operation: { BulkOperationStatus: state } }: { operation: RevertOperation }) {
  return state === 'COMPLETED_WITH_ERRORS' ? <Badge tone="warn">Incomplete</Badge> : <State state={state} />
}

export function RevertProgress({ operation, onChange }: Omit<OperationProps, 'onEdit'>) {
  const { BulkOperationArn, BulkOperationStatus, ProcessedItemCount: processed, Revert } = operation
  const client = useClient()
  const action = useAction()
  const total = Revert.DryRun ? undefined : changedCount(operation)
  const label = total ? `Processed ${number(processed)} of ${plural(total, 'item')}` : 'Collecting the changes'
  const cancel = () => client.call('CancelBulkOperation', { BulkOperationArn }).finally(onChange)
  return (
    <>
      <div class="actions">
        <span role="status">
          <RevertState operation={operation} />
        </span>
        {isRunning(operation) && (
          <>
            <span>{label}</span>
            <ProgressBar label={label} job={{ Progress: total ? processed / total : Revert.CollectedPercent / 100 }} />
          </>
        )}
        {BulkOperationStatus === 'IN_PROGRESS' && (
          <Button aria-disabled={action.isBusy} onClick={() => action.run(cancel)}>
            {Revert.DryRun ? 'Cancel the preview' : 'Cancel the revert'}
          </Button>
        )}
      </div>
      <Failure error={action.error} />
      {BulkOperationStatus === 'FAILED' && <Failure error={new Error(operation.FailureMessage)} />}
    </>
  )
}
