/** The partition keys that consume the most and are throttled the most, from contributor insights. */
import { useState } from 'preact/hooks'
import { dateTime, number, shortened } from '../../model/format.ts'
import type { Item, Table } from '../../model/types.ts'
import { keyText } from '../../model/values.ts'
import { Button, Select } from '../../ui/controls.tsx'
import { useAction, useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Card, Empty, Failure, Grid } from '../../ui/layout.tsx'
import { IndexSelect } from '../../ui/table-fields.tsx'

const RANKINGS = {
  MostAccessedPartitionKeys: 'Busiest partition keys',
  MostAccessedItems: 'Busiest items',
  MostThrottledPartitionKeys: 'Throttled partition keys',
  MostThrottledItems: 'Throttled items',
}

type Ranking = keyof typeof RANKINGS
type Contributor = { Keys: Item; ConsumedThroughputUnits?: number; ThrottleCount?: number; AtMostTooHighBy?: number }
type Period = { From: string } & Record<Ranking, Contributor[]>
type Report = { ContributorInsightsStatus: string; Windows: Period[] }

type Props = { table: Table; isOnlyServer: boolean; intervalMs: number | false }

export function HotKeys({ table, isOnlyServer, intervalMs }: Props) {
  const client = useClient()
  const action = useAction()
  const [index, setIndex] = useState('')
  const [ranking, setRanking] = useState<Ranking>('MostAccessedPartitionKeys')
  const report = useLoad(
    () => client.request<Report>('/contributor-insights', { query: { table: table.TableName, index } }),
    [index],
    latest => latest.ContributorInsightsStatus === 'ENABLED' && intervalMs,
  )
  const isOn = report.data?.ContributorInsightsStatus === 'ENABLED'
  async function toggle(): Promise<void> {
    const ContributorInsightsAction = isOn ? 'DISABLE' : 'ENABLE'
    await client.call('UpdateContributorInsights', {
      TableName: table.TableName,
      IndexName: index || undefined,
      ContributorInsightsAction,
    })
    report.reload()
  }
  const actions = (
    <>
      <IndexSelect table={table} onlyGlobal onSelect={name => action.run(() => setIndex(name))} />
      {isOn && (
        <Select label="Show" options={RANKINGS} initial={ranking} onSelect={name => setRanking(name as Ranking)} />
      )}
      {isOn && <Button onClick={report.reload}>Refresh</Button>}
      {report.data && <Button onClick={() => action.run(toggle)}>{isOn ? 'Turn off' : 'Turn on'}</Button>}
    </>
  )
  return (
    <Card
      title="Hottest keys"
      actions={actions}
      note={!isOnlyServer && 'These counts cover only the API server that answered.'}
    >
      <Failure error={action.error} />
      <Await loaded={report}>
        {({ Windows }) => {
          const periods = Windows.filter(period => period[ranking].length > 0)
          if (periods.length === 0)
            return <Empty title={isOn ? 'Nothing has been counted yet' : 'Contributor insights are off'} />
          return (
            <div class="columns">
              {periods.map(period => (
                <Ranks key={period.From} period={period} ranking={ranking} />
              ))}
            </div>
          )
        }}
      </Await>
    </Card>
  )
}

function Ranks({ period, ranking }: { period: Period; ranking: Ranking }) {
  const rows = period[ranking]
  const title = `Five minutes from ${dateTime(period.From).slice(11, 16)}`
  const amount = (row: Contributor) => row.ConsumedThroughputUnits ?? row.ThrottleCount ?? 0
  return (
    <Grid
      label={title}
      rows={rows}
      columns={[
        [title, row => shortened(keyText(row.Keys), 60)],
        [
          'Relative',
          row => <progress aria-label="Relative to the first key" value={amount(row)} max={amount(rows[0]!)} />,
        ],
        [
          ranking.includes('Throttled') ? 'Throttles' : 'Weighted units',
          row => (row.AtMostTooHighBy ? '≤ ' : '') + number(amount(row)),
          'right',
        ],
      ]}
    />
  )
}
