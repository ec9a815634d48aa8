/** A line chart over time. Its caption has the values as text, for screen readers too. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { dateTime, number } from '../model/format.ts'

/** A null leaves a gap in the line. */
export type Series = { label: string; values: (number | null)[] }

/** The times span up to `seconds`. The caption has the latest values, or with `isSummed` the sums. */
type Props = { times: number[]; series: Series[]; seconds: number; isSummed?: boolean }

/** These colors have enough contrast in both themes. */
const COLORS = ['#14998c', '#d9771c', '#8b7be0', '#d6568f']
const GRID_COLOR = '#88888826'
/** A short history is stretched, but at least this part of the range is shown. */
const MIN_PART = 0.2
const HEIGHT = 180
/** A label is centered on its time, which may be at the right edge. */
const HALF_TIME_LABEL = 30
const AXIS_NUMBER = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 })

export function Chart(props: Props) {
  const { times, series, seconds, isSummed } = props
  const element = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>()
  const [hovered, setHovered] = useState<number | null>()
  useLayoutEffect(() => {
    const container = element.current!
    const chart = new uPlot(optionsOf(container, props, setHovered), undefined, container)
    const observer = new ResizeObserver(() => chart.setSize({ width: container.clientWidth, height: HEIGHT }))
    observer.observe(container)
    plot.current = chart
    return () => {
      observer.disconnect()
      chart.destroy()
    }
  }, [series.length, seconds])
  useLayoutEffect(() => plot.current!.setData([times, ...series.map(({ values }) => values)]), [times, series])
  const time = times[hovered ?? -1]
  function captionOf({ values }: Series): number | null | undefined {
    if (time) return values[hovered!]
    return isSummed ? values.reduce<number>((sum, value) => sum + (value ?? 0), 0) : values.findLast(v => v !== null)
  }
  return (
    <figure>
      <div ref={element} class="chart muted" aria-hidden="true" />
      <figcaption class="facts">
        <span class="muted">{time ? clockTime(time, seconds) : isSummed ? 'Total' : 'Latest'}</span>
        {series.map((line, i) => {
          const value = captionOf(line) ?? undefined
          return (
            <span key={line.label}>
              <i class="swatch" style={{ background: COLORS[i] }} /> {line.label}{' '}
              <strong>{value === undefined ? '–' : number(value)}</strong>
            </span>
          )
        })}
      </figcaption>
    </figure>
  )
}

function optionsOf(
  container: HTMLElement,
  { series, seconds, isSummed }: Props,
  onHover: (index?: number | null) => void,
): uPlot.Options {
  const axis = {
    stroke: () => getComputedStyle(container).color,
    ticks: { show: false },
    grid: { stroke: GRID_COLOR, width: 1 },
  }
  function timeRange({ data: [times] }: uPlot): [number, number] {
    const last = times[times.length - 1] ?? Date.now() / 1000
    return [Math.min(times[0] ?? last, last - seconds * MIN_PART), last]
  }
  const tickText = (tick: number) => (isSummed && !Number.isInteger(tick) ? '' : AXIS_NUMBER.format(tick))
  return {
    width: container.clientWidth,
    height: HEIGHT,
    padding: [8, HALF_TIME_LABEL, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: 'time' } },
    hooks: { setCursor: [chart => onHover(chart.cursor.idx)] },
    scales: { x: { range: timeRange }, y: { range: (_chart, _min, max) => [0, max * 1.15 || 1] } },
    axes: [
      { ...axis, size: 28, space: 85, values: (_, times) => times.map(time => clockTime(time, seconds)) },
      { ...axis, size: 44, values: (_, ticks) => ticks.map(tickText) },
    ],
    series: [
      {},
      ...COLORS.slice(0, series.length).map(stroke => ({
        stroke,
        width: 1.5,
        fill: `${stroke}10`,
        points: { show: false, filter: isolatedPoints, size: 5, fill: stroke },
      })),
    ],
  }
}

/** A value between two gaps has no line, so it is drawn as a dot. */
function isolatedPoints(chart: uPlot, line: number): number[] {
  const values = chart.data[line] as Series['values']
  const isGap = (i: number) => (values[i] ?? null) === null
  return [...values.keys()].filter(i => !isGap(i) && isGap(i - 1) && isGap(i + 1))
}

function clockTime(time: number, range: number): string {
  return dateTime(time).slice(11, range > 600 ? 16 : 19)
}
