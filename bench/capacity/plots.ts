/** Simulates three servers over each trace and draws the plots of docs/use/capacity.md. */
import { mkdir, writeFile } from 'node:fs/promises'
import { DEFAULT_BURST_SECONDS, provisionedLimit } from '../../server/data/capacity/limits.ts'
import { chart, type Panel } from '../chart.ts'
import { mean, simulate, type Trace } from './simulate.ts'
import { DAY_SECONDS, daily, movingHotKey, spiky, steady } from './traces.ts'

const FOLDER = new URL('../../docs/images/capacity/', import.meta.url)
const POINTS = 120

const THREE_SERVERS = { units: 1, weights: () => [3, 2, 1] }
const provisioned = (rate: number) => ({ ...THREE_SERVERS, limit: provisionedLimit(rate, DEFAULT_BURST_SECONDS) })

export async function writePlots(): Promise<void> {
  await mkdir(FOLDER, { recursive: true })
  const oneKilled = (second: number) => [second < 600 ? 3 : undefined, 2, 1]
  await write('provisioned', 'Provisioned tables', [
    panel('Steady; a server dies at minute 10', {
      ...provisioned(50),
      seconds: 1200,
      offered: steady,
      weights: oneKilled,
    }),
    panel('Daily', { ...provisioned(150), seconds: DAY_SECONDS, offered: daily }),
    panel('Spiky', { ...provisioned(100), seconds: 1800, offered: spiky }),
  ])
  const hot = { ...THREE_SERVERS, seconds: 240, offered: () => 3000, range: movingHotKey }
  await write('on-demand', 'New on-demand tables', [
    panel('Half of the writes go to a moving hot key', hot),
    panel('Sudden load', { ...THREE_SERVERS, units: 20, seconds: 7200, offered: () => 20_000 }),
  ])
}

function write(name: string, title: string, panels: Panel[]): Promise<void> {
  return writeFile(new URL(`${name}.svg`, FOLDER), chart(title, panels, 'simulated, three servers'))
}

function panel(title: string, trace: Trace): Panel {
  const samples = simulate(trace)
  const step = trace.seconds / POINTS
  const [xLabel, unit] = trace.seconds >= DAY_SECONDS ? ['hours', 3600] : ['minutes', 60]
  const series = (['offered', 'admitted', 'limit'] as const).map(name => {
    const at = (second: number): [number, number] => [second / unit, mean(samples.slice(second, second + step), name)]
    return { name, dashed: name === 'limit', points: Array.from({ length: POINTS }, (_, i) => at(i * step)) }
  })
  return { title, xLabel, yLabel: 'write units per second', series }
}
