/** The form that selects the changes to revert. It starts only a dry run. */
import { startPreview } from '../../../api/reverts.ts'
import { EVENT_NAMES, EVENTS, type OnConflict } from '../../../model/revert.ts'
import type { FormValues, Table } from '../../../model/types.ts'
import { Button, Checkbox, Form, Input, Row, Select } from '../../../ui/controls.tsx'
import { useAction, useClient } from '../../../ui/hooks.ts'
import { Card, Failure } from '../../../ui/layout.tsx'

const CONFLICT_CHOICES: Record<OnConflict, string> = {
  SKIP: 'Skip and list them',
  MERGE: 'Merge by attribute',
  OVERWRITE: 'Overwrite them',
}

type Props = { table: Table; initial: FormValues; onStart(arn: string): void }

export function RevertForm({ table, initial, onStart }: Props) {
  const client = useClient()
  const action = useAction()
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone
  const field = (name: string) => ({ name, defaultValue: initial[name] ?? '' })
  return (
    <Card
      title="Revert a period"
      note="This puts back the items that changed in a period, while the table serves. It needs point-in-time recovery, under Backups. You see a preview before anything is written."
    >
      <Form onSubmit={values => action.run(async () => onStart(await startPreview(client, table, values)))}>
        {() => (
          <>
            <Row>
              <Input label="From" {...field('from')} required placeholder="YYYY-MM-DD HH:MM:SS" />
              <Input label="To" {...field('to')} placeholder="Now" />
            </Row>
            <small>Times are in {zone}, unless they end with UTC or an offset such as +01:00.</small>
            <div class="actions">
              {EVENT_NAMES.map(name => (
                <Checkbox label={`${EVENTS[name]} items`} name={name} defaultChecked={Boolean(initial[name])} />
              ))}
            </div>
            <Row>
              <Input label="Filter expression" {...field('filter')} placeholder="#r = :r" />
              <Input label="Names in the filter" {...field('names')} placeholder='{"#r": "release"}' />
              <Input label="Values in the filter" {...field('values')} placeholder='{":r": {"N": "412"}}' />
            </Row>
            <small>The filter sees an item as the period left it, and a deleted item as it was before.</small>
            <Row>
              <Select
                label="Items with later writes"
                name="onConflict"
                options={CONFLICT_CHOICES}
                initial={initial.onConflict}
              />
              <Input label="Most write units per second" {...field('units')} type="number" min={1} />
            </Row>
            <Failure error={action.error} />
            <div class="actions">
              <Button type="submit" class="primary" aria-disabled={action.isBusy}>
                Preview
              </Button>
            </div>
          </>
        )}
      </Form>
    </Card>
  )
}
