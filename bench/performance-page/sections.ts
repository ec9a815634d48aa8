/** Turns the rounds into Markdown and plots. Every figure is a median, followed by the range of the rounds. */
import { cpus, totalmem } from 'node:os'
import { barChart, chart, type Panel, type Spread } from '../chart.ts'
import type { Request } from '../disk/contestant.ts'
import type { Speed } from '../disk/turn.ts'
import { POD_CACHE_MIB } from '../pod.ts'
import { table } from '../report.ts'
import { median } from '../statistics.ts'
import { type Plan, type Result, type Round, WRITE_FACTOR } from './measurements.ts'
import type { Section } from './pages.ts'

type Measure = 'perSecond' | 'p50' | 'p99'

/** These are in the order of `Result.rounds`. */
const DATABASES = ['Tavola', 'PostgreSQL']
const MIXED: [label: string, request: Request][] = [
  ['GetItem', 'consistent GetItem'],
  ['PutItem', 'PutItem'],
]

export function clusterSection(results: Result[], plan: Plan): Section {
  const groups = saturated(results).map(({ name, rounds }) => ({
    name,
    bars: rounds.map(own => spreadOf(figuresOf(own, 'perSecond'))),
  }))
  const panels = MIXED.map(([label, request]) => latencyPanel(label, request, results))
  return {
    text: paragraphs(
      conditions(results, plan),
      '![Requests per second of a cluster and of PostgreSQL](../images/throughput.svg)',
      comparisonTable(saturated(results)),
      '![Latency at fixed arrival rates](../images/latency-by-rate.svg)',
      latencyTable(results),
    ),
    plots: {
      'throughput.svg': barChart('Requests per second: median and range of the rounds', DATABASES, groups),
      'latency-by-rate.svg': chart('Latency at fixed arrival rates', panels, 'solid: p50, dashed: p99'),
    },
  }
}

export function processSection(results: Result[], plan: Plan): Section {
  const rows = saturated(results).map(({ name, rounds }) => [name, cell(figuresOf(rounds[0]!, 'perSecond'))])
  return { text: paragraphs(conditions(results, plan), table(['Load', 'Requests/s'], rows), latencyTable(results)) }
}

export function uncachedSection(results: Result[], plan: Plan): Section {
  const rows = results.flatMap(({ name, rounds }) =>
    rounds.map((own, database) => [
      name,
      DATABASES[database]!,
      ...(['perSecond', 'p50', 'p99'] as const).map(measure => cell(figuresOf(own, measure))),
      cell(own.map(({ reads }) => reads ?? Number.NaN)),
      cell(own.map(({ writtenKb }) => writtenKb ?? Number.NaN)),
    ]),
  )
  const head = [
    'Load',
    'Database',
    'Requests/s',
    'p50, ms',
    'p99, ms',
    'Disk reads per request',
    'KB written per request',
  ]
  return { text: paragraphs(conditions(results, plan), table(head, rows)) }
}

/** Returns the README's table, which has the medians of the cluster. */
export function headline(results: Result[]): string {
  const rows = saturated(results).map(({ name, rounds }) => [
    name,
    ...rounds.map(own => rounded(median(figuresOf(own, 'perSecond')))),
  ])
  return table(['Requests per second', 'Tavola cluster', 'PostgreSQL with two standbys'], rows)
}

function saturated(results: Result[]): Result[] {
  return results.filter(({ traffic }) => traffic.rate === undefined)
}

function atFixedRates(results: Result[]): Result[] {
  return results.filter(({ traffic }) => traffic.rate !== undefined)
}

/** A ratio is taken within each round, because the machine's speed drifts. */
function comparisonTable(results: Result[]): string {
  const rows = results.map(({ name, rounds }) => {
    const own = figuresOf(rounds[0]!, 'perSecond')
    const peer = figuresOf(rounds[1]!, 'perSecond')
    return [name, cell(own), cell(peer), cell(own.map((rate, round) => rate / peer[round]!))]
  })
  return table(['Load', 'Tavola, requests/s', 'PostgreSQL, requests/s', 'Ratio'], rows)
}

function latencyTable(results: Result[]): string {
  const rows = atFixedRates(results).flatMap(({ name, rounds }) =>
    rounds.map((own, database) => [
      name,
      DATABASES[database]!,
      ...MIXED.flatMap(([, request]) => [cell(figuresOf(own, 'p50', request)), cell(figuresOf(own, 'p99', request))]),
    ]),
  )
  return table(['Arrival rate', 'Database', ...MIXED.flatMap(([op]) => [`${op} p50, ms`, `${op} p99, ms`])], rows)
}

function latencyPanel(title: string, request: Request, results: Result[]): Panel {
  const series = DATABASES.flatMap((name, database) =>
    (['p50', 'p99'] as const).map(measure => ({
      name,
      dashed: measure === 'p99',
      points: atFixedRates(results).map(({ traffic, rounds }): [number, number] => [
        traffic.rate!,
        median(figuresOf(rounds[database]!, measure, request)),
      ]),
    })),
  )
  return { title, xLabel: 'Requests per second', xLog: true, yLabel: 'Milliseconds', series }
}

function conditions(results: Result[], { dataset, rounds, seconds, postgresVersion }: Plan): string {
  const date = new Date().toISOString().slice(0, 10)
  const machine = `${cpus().length} cores (${cpus()[0]?.model.trim()}) and ${Math.round(totalmem() / 2 ** 30)} GiB of memory`
  const peer = results[0]!.rounds.length > 1 ? ` and PostgreSQL ${postgresVersion}` : ''
  const compacted = results.reduce((sum, { compactedBytes = 0 }) => sum + compactedBytes, 0)
  return [
    `Measured on ${date} on ${machine}, with Node ${process.versions.node}${peer}.`,
    `The table has ${rounded(dataset.items)} items, and each Tavola process caches ${POD_CACHE_MIB} MiB.`,
    `Each load ran for ${rounds} rounds of ${seconds} seconds, or of ${WRITE_FACTOR * seconds} if it writes.`,
    ...(compacted > 0
      ? [`During those, compactions rewrote at least ${rounded(compacted / 1e6)} MB of one copy.`]
      : []),
    failures(results),
  ].join('\n')
}

function failures(results: Result[]): string {
  const sentences = results.flatMap(({ name, rounds }) =>
    rounds.flatMap((own, database) => {
      const counts = own.flatMap(({ speeds }) => Object.values(speeds)).flatMap(({ errors }) => Object.values(errors))
      const total = counts.reduce((sum, count) => sum + count, 0)
      return total > 0 ? `${DATABASES[database]} failed ${total} requests of the load "${name}".` : []
    }),
  )
  return sentences.join('\n') || 'No request failed.'
}

/** Returns one figure for each round. A load with a single kind of request need not name it. */
function figuresOf(rounds: Round[], measure: Measure, request?: Request): number[] {
  return rounds.map(({ speeds }) => {
    const speed: Speed | undefined = request ? speeds[request] : Object.values(speeds)[0]
    return speed?.[measure] ?? Number.NaN
  })
}

function spreadOf(figures: number[]): Spread {
  return { median: median(figures), low: Math.min(...figures), high: Math.max(...figures) }
}

function cell(figures: number[]): string {
  const spread = spreadOf(figures)
  return `${rounded(spread.median)} (${rounded(spread.low)}–${rounded(spread.high)})`
}

/** More digits would only show noise. */
function rounded(figure: number): string {
  return figure.toLocaleString('en', { maximumSignificantDigits: 2 })
}

function paragraphs(...texts: string[]): string {
  return texts.join('\n\n')
}
