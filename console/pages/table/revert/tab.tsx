/** Reverts the writes of a period. The route's parameter `operation` names the dry run or revert that is shown. */
import { useState } from 'preact/hooks'
import { describeRevert, LISTED_OPERATIONS, recentReverts } from '../../../api/reverts.ts'
import { isRunning, NEW_REVERT, periodOf } from '../../../model/revert.ts'
import type { FormValues, Table } from '../../../model/types.ts'
import { zonedTime } from '../../../model/zoned-time.ts'
import { Button } from '../../../ui/controls.tsx'
import { tableLink, useClient, useLoad } from '../../../ui/hooks.ts'
import { Await, Card, Empty, Grid } from '../../../ui/layout.tsx'
import { setParameters, useRoute } from '../../../ui/route.ts'
import type { TabProps } from '../../../ui/tab-props.ts'
import { RevertForm } from './form.tsx'
import { PreviewCard } from './preview.tsx'
import { ReportCard } from './report.tsx'
import { RevertState } from './state.tsx'

const POLL_MS = 1000
const LIST_POLL_MS = 5000

export function RevertTab({ table }: TabProps) {
  const arn = useRoute().parameters.get('operation')
  const [initial, setInitial] = useState(NEW_REVERT)
  function edit(values: FormValues): void {
    setInitial(values)
    setParameters({}, 'push')
  }
  if (arn) return <Operation key={arn} table={table} arn={arn} onEdit={edit} />
  return (
    <>
      <RevertForm table={table} initial={initial} onStart={show} />
      <RecentReverts table={table} />
    </>
  )
}

function show(operation: string): void {
  setParameters({ operation }, 'push')
}

function Operation({ table, arn, onEdit }: { table: Table; arn: string; onEdit(values: FormValues): void }) {
  const client = useClient()
  const loaded = useLoad(
    async () => (await describeRevert(client, table, arn)) ?? null,
    [arn],
    operation => operation !== null && isRunning(operation) && POLL_MS,
  )
  return (
    <>
      <Await loaded={loaded}>
        {operation => {
          if (!operation) return <Empty title="This operation is no revert of this table" />
          const props = { operation, onChange: loaded.reload, onEdit }
          return operation.Revert.DryRun ? <PreviewCard {...props} onStart={show} /> : <ReportCard {...props} />
        }}
      </Await>
      <div class="actions">
        <Button onClick={() => onEdit(NEW_REVERT)}>Back to the form</Button>
      </div>
    </>
  )
}

function RecentReverts({ table }: { table: Table }) {
  const client = useClient()
  const loaded = useLoad(
    () => recentReverts(client, table),
    [table.TableId],
    all => all.some(isRunning) && LIST_POLL_MS,
  )
  const link = (operation: string) => `${tableLink(table.TableName, 'revert')}?${new URLSearchParams({ operation })}`
  return (
    <Card title="Recent reverts" note={`These are among the account's latest ${LISTED_OPERATIONS} bulk operations.`}>
      <Await loaded={loaded}>
        {rows => (
          <Grid
            label="Recent reverts"
            rows={rows}
            rowKey={each => each.BulkOperationArn}
            empty="There are no recent reverts."
            columns={[
              ['Started', each => <a href={link(each.BulkOperationArn)}>{zonedTime(each.StartTime)}</a>],
              ['Kind', each => (each.Revert.DryRun ? 'Preview' : 'Revert')],
              ['State', each => <RevertState operation={each} />],
              ['Period', periodOf],
            ]}
          />
        )}
      </Await>
    </Card>
  )
}
