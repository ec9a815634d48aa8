/** Charts of a table's capacity, requests, latency, errors and throttling, from the history that the servers keep. */
import { useMemo, useState } from 'preact/hooks'
import { type History, historyReader, type Point, RANGES, type Range } from '../../api/history.ts'
import { dateTime, plural } from '../../model/format.ts'
import { Chart } from '../../ui/chart.tsx'
import { LiveSwitch, Segments } from '../../ui/controls.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Card } from '../../ui/layout.tsx'
import { setParameters, useRoute } from '../../ui/route.ts'
import type { TabProps } from '../../ui/tab-props.ts'
import { Callers } from './callers.tsx'
import { HotKeys } from './hot-keys.tsx'
import { ThrottleCauses } from './throttle-causes.tsx'

const INTERVAL_MS = 5000

const MEASURES = {
  rate: (count: number | undefined, seconds: number) => (count ?? 0) / seconds,
  count: (count: number | undefined) => count ?? 0,
  latency: (seconds: number | undefined) => (seconds === undefined ? null : seconds * 1000),
}

/** `lines` has the names of the figures by label. */
type Panel = { title: string; unit: string; measure: keyof typeof MEASURES; lines: Record<string, string> }

function panelsOf(points: Point[], step: string): Panel[] {
  const latency = (title: string, kind: string): Panel => ({
    title,
    unit: 'Estimated percentiles in milliseconds',
    measure: 'latency',
    lines: { p50: `${kind}P50`, p90: `${kind}P90`, p99: `${kind}P99` },
  })
  return [
    {
      title: 'Consumed capacity',
      unit: 'Units per second, including indexes',
      measure: 'rate',
      lines: { Read: 'readUnits', Write: 'writeUnits' },
    },
    {
      title: 'Requests',
      unit: 'Successful requests per second',
      measure: 'rate',
      lines: { Read: 'readRequests', Write: 'writeRequests', PartiQL: 'statementRequests' },
    },
    latency('Read latency', 'read'),
    latency('Write latency', 'write'),
    {
      title: 'Errors',
      unit: `Errors per ${step}`,
      measure: 'count',
      lines: { Condition: 'failedConditions', Client: 'userErrors', Conflict: 'conflicts', Server: 'systemErrors' },
    },
    {
      title: 'Throttling',
      unit: `Throttled reads and writes per ${step}`,
      measure: 'count',
      lines: { Read: 'readThrottles', Write: 'writeThrottles' },
    },
    ...(points.some(({ figures }) => figures.statementRequests) ? [latency('PartiQL latency', 'statement')] : []),
  ]
}

export function MonitoringTab({ table }: TabProps) {
  const client = useClient()
  const [isLive, setLive] = useState(true)
  const ranges = Object.keys(RANGES) as Range[]
  const { parameters } = useRoute()
  const range = ranges.find(name => name === parameters.get('range')) ?? 'hour'
  const read = useMemo(() => historyReader(client, table.TableName, range), [client, table.TableArn, range])
  const history = useLoad(read, [read], isLive && INTERVAL_MS)
  return (
    <>
      <div class="heading">
        <div class="actions">
          <Segments
            label="Time range"
            options={ranges.map(name => RANGES[name].title)}
            value={RANGES[range].title}
            onSelect={title => setParameters({ range: ranges.find(name => RANGES[name].title === title)! }, 'replace')}
          />
          <p class="muted">{history.data && coverage(history.data, range)}</p>
        </div>
        <div class="actions">
          <LiveSwitch isLive={isLive} onChange={setLive} />
        </div>
      </div>
      <Await loaded={history}>
        {({ servers, answered, points }) => (
          <>
            {answered < servers && (
              <p class="notice warn">
                Only {answered} of {servers} API servers answered, so the latest figures are incomplete.
              </p>
            )}
            <ThrottleCauses points={points} />
            <Charts points={points} range={range} />
          </>
        )}
      </Await>
      <Callers table={table} intervalMs={isLive && INTERVAL_MS} />
      <HotKeys table={table} isOnlyServer={(history.data?.servers ?? 1) === 1} intervalMs={isLive && INTERVAL_MS} />
    </>
  )
}

function coverage({ servers, completeSince, points }: History, range: Range): string {
  const isShort = completeSince > (points.at(-1)?.time ?? 0) - RANGES[range].seconds
  const since = dateTime(completeSince).slice(11, 16)
  if (servers === 1) return isShort ? `The server has figures since ${since}.` : ''
  const gap = isShort ? ` Not all of them have figures from before ${since}.` : ''
  return `Total of ${plural(servers, 'API server')} that run now.${gap}`
}

function Charts({ points, range }: { points: Point[]; range: Range }) {
  const times = points.map(point => point.time)
  return (
    <div class="columns">
      {panelsOf(points, RANGES[range].step).map(({ title, unit, measure, lines }) => (
        <Card key={title} title={title} note={unit}>
          <Chart
            times={times}
            seconds={RANGES[range].seconds}
            isSummed={measure === 'count'}
            series={Object.entries(lines).map(([label, name]) => ({
              label,
              values: points.map(({ figures, seconds }) => MEASURES[measure](figures[name], seconds)),
            }))}
          />
        </Card>
      ))}
    </div>
  )
}
