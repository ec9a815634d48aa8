/** Who has used the capacity in the last minutes, and the most expensive and the slowest requests. */
import { useState } from 'preact/hooks'
import { dateTime, number } from '../../model/format.ts'
import type { Table } from '../../model/types.ts'
import { Segments } from '../../ui/controls.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Card, Grid } from '../../ui/layout.tsx'

type Use = Record<'caller' | 'operation' | 'table', string> &
  Record<'readUnits' | 'writeUnits' | 'scanned' | 'returned', number>
type Totals = Use & { requests: number; throttled: number }
type Sample = Use & { time: number; index?: string; expression: string; ms: number }
type Report = Record<'servers' | 'answered' | 'since', number> &
  Record<'costliest' | 'slowest', Sample[]> & { isPartial: boolean; callers: Totals[] }

const THIS_TABLE = 'This table'
const EMPTY = 'No requests for items were counted.'

const callerOf = ({ caller }: Use) => caller.replace(/^arn:aws:iam::\d+:/, '')
const scannedOf = ({ scanned }: Use) => (scanned > 0 ? number(scanned) : '–')
const returnedOf = ({ scanned, returned }: Use) => (scanned > 0 ? number(returned) : '–')

export function Callers({ table, intervalMs }: { table: Table; intervalMs: number | false }) {
  const client = useClient()
  const [scope, setScope] = useState(THIS_TABLE)
  const query = { table: scope === THIS_TABLE ? table.TableName : undefined }
  const report = useLoad(() => client.request<Report>('/table-callers', { query }), [query.table], intervalMs)
  return (
    <Card
      title="Callers"
      note={report.data && `Since ${dateTime(report.data.since).slice(11, 16)}. Values are never recorded.`}
      actions={<Segments label="Callers of" options={[THIS_TABLE, 'All tables']} value={scope} onSelect={setScope} />}
    >
      <Await loaded={report}>
        {({ servers, answered, isPartial, callers, costliest, slowest }) => (
          <>
            {answered < servers && (
              <p class="notice warn">
                These lists cover only {answered} of {servers} API servers.
              </p>
            )}
            {isPartial && <p class="notice warn">The account uses so many tables that the quietest are left out.</p>}
            <Grid
              label="Consumption by caller"
              empty={EMPTY}
              rows={callers}
              columns={[
                ['Caller', callerOf],
                ['Operation', row => row.operation],
                ['Table', row => row.table],
                ['Read units', row => number(row.readUnits), 'right'],
                ['Write units', row => number(row.writeUnits), 'right'],
                ['Requests', row => number(row.requests), 'right'],
                ['Throttled', row => number(row.throttled), 'right'],
                ['Scanned', scannedOf, 'right'],
                ['Returned', returnedOf, 'right'],
              ]}
            />
            <Requests title="Most expensive requests" rows={costliest} />
            <Requests title="Slowest requests" rows={slowest} />
          </>
        )}
      </Await>
    </Card>
  )
}

function Requests({ title, rows }: { title: string; rows: Sample[] }) {
  if (rows.length === 0) return null
  return (
    <>
      <h3>{title}</h3>
      <Grid
        label={title}
        rows={rows}
        columns={[
          ['Time', row => dateTime(row.time).slice(11)],
          ['Caller', callerOf],
          ['Operation', row => row.operation],
          ['Table', row => row.table],
          ['Index', row => row.index ?? '–'],
          ['Expression', row => <p class="wrap">{row.expression || '–'}</p>],
          ['Units', row => number(row.readUnits + row.writeUnits), 'right'],
          ['Milliseconds', row => number(row.ms), 'right'],
          ['Scanned', scannedOf, 'right'],
          ['Returned', returnedOf, 'right'],
        ]}
      />
    </>
  )
}
