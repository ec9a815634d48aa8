/** Charts of a table's capacity, latency and throttling. The browser collects the points while the tab is open. */
import { useRef, useState } from 'preact/hooks'
import { type Figures, figuresOf, type Point, readActivity, untilMeasured } from '../../api/activity.ts'
import { plural } from '../../model/format.ts'
import { Chart } from '../../ui/chart.tsx'
import { LiveSwitch } from '../../ui/controls.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Card } from '../../ui/layout.tsx'
import { HotKeys } from './hot-keys.tsx'
import type { TabProps } from './page.tsx'
import { ThrottleCauses } from './throttle-causes.tsx'

const INTERVAL_MS = 5000
const KEPT_SECONDS = 3600
const GAP_SECONDS = 20

type Line = (figures: Figures) => number | null

const rate =
  (name: string): Line =>
  figures =>
    figures[name] ?? 0
const latency =
  (kind: string): Line =>
  figures => {
    const requests = figures[`${kind}Requests`]
    return requests ? (1000 * (figures[`${kind}Seconds`] ?? 0)) / requests : null
  }

const CHARTS: [title: string, unit: string, lines: Record<string, Line>][] = [
  ['Consumed capacity', 'Units per second, including indexes', { Read: rate('readUnits'), Write: rate('writeUnits') }],
  [
    'Latency',
    'Mean of successful requests in milliseconds',
    { Read: latency('read'), Write: latency('write'), PartiQL: latency('statement') },
  ],
  [
    'Requests',
    'Successful requests per second',
    { Read: rate('readRequests'), Write: rate('writeRequests'), PartiQL: rate('statementRequests') },
  ],
  [
    'Throttling',
    'Throttled reads and writes per second',
    { Read: rate('readThrottles'), Write: rate('writeThrottles') },
  ],
]

export function MonitoringTab({ table }: TabProps) {
  const client = useClient()
  const [isLive, setLive] = useState(true)
  const points = useRef<Point[]>([])
  async function measure() {
    const activity = await readActivity(client)
    points.current = withPoint(points.current, {
      time: Date.now() / 1000,
      figures: figuresOf(activity, table.TableName),
    })
    return activity
  }
  const activity = useLoad(measure, [], latest => isLive && (untilMeasured(latest) || INTERVAL_MS))
  return (
    <>
      <Await loaded={activity}>
        {({ servers }) => (
          <>
            <div class="heading">
              <p class="muted">
                {servers > 0
                  ? `Total of ${plural(servers, 'API server')}, since you opened this tab.`
                  : 'Starting to measure…'}
              </p>
              <div class="actions">
                <LiveSwitch isLive={isLive} onChange={setLive} />
              </div>
            </div>
            <ThrottleCauses points={points.current} />
            <Charts points={points.current} />
          </>
        )}
      </Await>
      <HotKeys table={table} isOnlyServer={activity.data?.servers === 1} intervalMs={isLive && INTERVAL_MS} />
    </>
  )
}

function Charts({ points }: { points: Point[] }) {
  const times = points.map(point => point.time)
  const valuesOf = (line: Line) => points.map(({ figures }) => (figures ? line(figures) : null))
  return (
    <div class="columns">
      {CHARTS.map(([title, unit, lines]) => (
        <Card key={title} title={title} note={unit}>
          <Chart
            times={times}
            series={Object.entries(lines).map(([label, line]) => ({ label, values: valuesOf(line) }))}
          />
        </Card>
      ))}
    </div>
  )
}

function withPoint(points: Point[], point: Point): Point[] {
  const last = points.at(-1)
  const gap = last && point.time - last.time > GAP_SECONDS ? [{ time: last.time + 1 }] : []
  return [...points, ...gap, point].filter(({ time }) => time > point.time - KEPT_SECONDS)
}
