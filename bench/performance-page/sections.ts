/** Turns the rounds into Markdown and plots. Every figure is a median, followed by the range of the rounds. */
import { cpus, totalmem } from 'node:os'
import { barChart, type Spread } from '../chart.ts'
import type { Request } from '../disk/contestant.ts'
import type { Speed } from '../disk/turn.ts'
import { POD_CACHE_MIB } from '../pod.ts'
import { table } from '../report.ts'
import { median } from '../statistics.ts'
import { type Plan, RATE_FACTOR, type Result, type Round, WRITE_FACTOR } from './measurements.ts'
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
  return {
    text: paragraphs(
      conditions(results, plan),
      latencies(results),
      `At full load on ${results[0]!.traffic.connections} connections, the databases reach these rates.`,
      '![Requests per second of a cluster and of PostgreSQL](../images/throughput.svg)',
      comparisonTable(saturated(results)),
    ),
    plots: { 'throughput.svg': barChart('Requests per second: median and range of the rounds', DATABASES, groups) },
  }
}

export function processSection(results: Result[], plan: Plan): Section {
  const rows = saturated(results).map(({ name, rounds }) => [name, cell(figuresOf(rounds[0]!, 'perSecond'))])
  return {
    text: paragraphs(conditions(results, plan), latencies(results), table(['Full load', 'Requests/s'], rows)),
  }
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

function saturated(results: Result[]): Result[] {
  return results.filter(({ traffic }) => traffic.rate === undefined)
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

/** States the rate that leaves the cores half idle, how idle they really were, and the latencies at that rate. */
function latencies(results: Result[]): string {
  const { traffic, rounds } = results.find(({ traffic }) => traffic.rate !== undefined)!
  const idle = Math.round(100 * median(rounds[0]!.map(round => round.idle ?? Number.NaN)))
  const rows = rounds.map((own, database) => [
    DATABASES[database]!,
    ...MIXED.flatMap(([, request]) => [cell(figuresOf(own, 'p50', request)), cell(figuresOf(own, 'p99', request))]),
  ])
  const load = `${rounded(traffic.rate!)} requests per second, of which ${traffic.mix.PutItem} % are writes`
  return paragraphs(
    `At ${load}, Tavola leaves the ${cpus().length} cores ${idle} % idle. These are the latencies at that rate.`,
    table(['Milliseconds', ...MIXED.flatMap(([operation]) => [`${operation} p50`, `${operation} p99`])], rows),
  )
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
    ...(saturated(results).length < results.length
      ? [`The rounds at a fixed rate took ${RATE_FACTOR * seconds} seconds.`]
      : []),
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
