/** The counts and samples of a dry run, and the confirmation that starts the revert. */
import { type Preview, previewOf, startRevert } from '../../../api/reverts.ts'
import { number, plural } from '../../../model/format.ts'
import {
  changedCount,
  EVENT_NAMES,
  EVENTS,
  type EventName,
  type OnConflict,
  periodOf,
  type RevertOperation,
} from '../../../model/revert.ts'
import { Button } from '../../../ui/controls.tsx'
import { RequestButton } from '../../../ui/dialog.tsx'
import { useClient } from '../../../ui/hooks.ts'
import { Card, Grid } from '../../../ui/layout.tsx'
import { Samples } from './item-lists.tsx'
import { type OperationProps, RevertProgress } from './state.tsx'

const EFFECTS: Record<EventName, string> = {
  INSERT: 'Deletes them',
  MODIFY: 'Puts back their earlier state',
  REMOVE: 'Creates them again',
}
const CONFLICTS: Record<OnConflict, string> = {
  SKIP: 'Items that have changed since the period are skipped and listed.',
  MERGE: 'In items that have changed since the period, only the attributes without a later write are put back.',
  OVERWRITE: 'Items that have changed since the period are overwritten, so their later writes are lost.',
}

type OnStart = { onStart(arn: string): void }

export function PreviewCard({ operation, onChange, onEdit, onStart }: OperationProps & OnStart) {
  const { BulkOperationArn: arn, BulkOperationStatus, Revert } = operation
  const preview = previewOf(arn)
  const total = BulkOperationStatus === 'COMPLETED' ? changedCount(operation) : undefined
  return (
    <Card
      title="Preview"
      note={`The period is ${periodOf(operation)}. A preview writes nothing.`}
      actions={preview && <Button onClick={() => onEdit(preview.values)}>Change the selection</Button>}
    >
      <RevertProgress operation={operation} onChange={onChange} />
      {total === 0 && <p class="empty muted">The period has no selected change, so there is nothing to revert.</p>}
      {total !== undefined && total > 0 && (
        <>
          <Grid
            label="Changed items"
            rows={EVENT_NAMES}
            columns={[
              ['In the period', name => EVENTS[name]],
              ['Items', name => number(Revert.ChangedItemCounts![name]), 'right'],
              ['The revert', name => EFFECTS[name]],
            ]}
          />
          <Samples operation={operation} />
          <Consequences operation={operation} />
          {preview ? (
            <Confirmation operation={operation} preview={preview} total={total} onStart={onStart} />
          ) : (
            <p>To revert these items, start a new preview. Only the page that has started one can confirm it.</p>
          )}
        </>
      )}
    </Card>
  )
}

function Consequences({ operation }: { operation: RevertOperation }) {
  return (
    <div class="notice warn">
      <p>Triggers will fire for every item that is written. Streams and other regions see ordinary writes too.</p>
      <p>{CONFLICTS[operation.Revert.OnConflict]}</p>
    </div>
  )
}

type ConfirmationProps = OnStart & { operation: RevertOperation; preview: Preview; total: number }

function Confirmation({ operation, preview, total, onStart }: ConfirmationProps) {
  const client = useClient()
  return (
    <div class="actions">
      <RequestButton
        title={`Revert ${plural(total, 'item')}`}
        verb="Revert"
        look="primary"
        isDestructive
        input={() => preview.request}
        operation={async request => onStart((await startRevert(client, request)).BulkOperationArn)}
        onDone={() => {}}
      >
        <p>
          This reverts the selected changes of <strong>{operation.TableDetails[0]!.TableName}</strong> from{' '}
          {periodOf(operation)}.
        </p>
        <Consequences operation={operation} />
      </RequestButton>
    </div>
  )
}
