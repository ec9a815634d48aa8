/** Turns the results of the cluster benchmark into Markdown tables, and verdicts on the targets. */

import type { Request } from '../disk/contestant.ts'
import { errorsOf, figure, jobNotes, requestsOf, type Verdict, valuesOf } from '../disk/report.ts'
import { table } from '../report.ts'
import { median, medianRatio } from '../statistics.ts'
import { CLUSTER } from '../targets.ts'
import { API_LOADS } from './loads.ts'
import type { Turn } from './turn.ts'

/** The turns of one contestant under one load, in the order of the rounds. */
export type Result = { load: string; contestant: string; turns: Turn[] }

/** The contestant to which ratios and targets refer. */
export const OWN = 'tavola'
export const EXTENDDB = 'extenddb'

const JOBS = ['backup', 'split', 'index']

export function ratesTable(results: Result[]): string {
  const lines = results.map(result => {
    const own = find(results, result.load, OWN)
    const rates = ratesOf(result)
    const ratio = own && own !== result ? figure(medianRatio(ratesOf(own), rates)) : ''
    const row = [result.load, result.contestant, figure(median(rates)), rates.map(figure).join(' '), ratio]
    const notes = [...errorsOf(result), ...jobNotes(result), ...itemNotes(result)].join(', ')
    const cpuRatio =
      ratio && 'storage' in result.turns[0]!.cpu ? figure(medianRatio(ownCpuOf(own!), ownCpuOf(result))) : ''
    return [...row, ...cpuColumns(result), cpuRatio, figure(collectingPercent(result)), notes]
  })
  const head = ['load', 'contestant', 'requests/s', 'rounds', `${OWN} / this`, 'server CPU µs', 'CPU µs by role']
  return table([...head, `own CPU: ${OWN} / this`, 'GC %', 'errors and notes'], lines)
}

export function latencyTable(results: Result[]): string {
  const lines = results.flatMap(result =>
    requestsOf(result).map(request => {
      const p99s = valuesOf(result, request, 'p99')
      const p50 = median(valuesOf(result, request, 'p50'))
      const max = Math.max(...valuesOf(result, request, 'max'))
      const figures = [figure(p50), figure(median(p99s)), p99s.map(figure).join(' '), figure(max)]
      return [result.load, result.contestant, request, ...figures]
    }),
  )
  return table(['load', 'contestant', 'request', 'p50 ms', 'p99 ms', 'rounds', 'max ms'], lines)
}

/** Judges the targets whose loads and peers were measured. A load with errors or an unfinished job meets none. */
export function verdictsOf(results: Result[]): Verdict[] {
  const { ofPeers, ofExtendDb, manyPartitions, mixedP99Ms, duringJob } = CLUSTER
  const verdicts: Verdict[] = []

  function compareRates(load: string, contestant: string, peer: string, least: number): void {
    const own = find(results, load, contestant)
    const other = find(results, load, peer)
    if (!own || !other) return
    const ratio = medianRatio(ratesOf(own), ratesOf(other))
    verdicts.push(verdict(own, `at least ${least} times the rate of ${peer}`, ratio, ratio >= least))
  }

  for (const { load, peer, least } of ofPeers) compareRates(load, OWN, peer, least)
  const { each, ranges, mean } = ofExtendDb
  for (const load of API_LOADS) compareRates(load, OWN, EXTENDDB, ranges.loads.includes(load) ? ranges.least : each)
  const ratios = verdicts.filter(({ target }) => target.endsWith(EXTENDDB)).map(({ value }) => value)
  if (ratios.length === API_LOADS.length) {
    const value = ratios.reduce((product, ratio) => product * ratio) ** (1 / ratios.length)
    const target = `a geometric mean of ${mean} times the rate of ${EXTENDDB}`
    verdicts.push({ contestant: OWN, row: 'api', target, value, isMet: value >= mean })
  }
  for (const load of manyPartitions.loads) compareRates(load, manyPartitions.contestant, OWN, manyPartitions.least)

  const mixed = find(results, 'mixed', OWN)
  for (const own of ['mixed', ...JOBS].flatMap(load => find(results, load, OWN) ?? []))
    for (const [request, ms] of Object.entries(mixedP99Ms) as [Request, number][]) {
      const p99s = valuesOf(own, request, 'p99')
      const limit = own === mixed ? ms : ms * duringJob
      verdicts.push(verdict(own, `${request} p99 under ${limit} ms`, median(p99s), median(p99s) < limit))
      // The index is built beside fewer requests than `mixed` has.
      if (!mixed || own === mixed || own.load === 'index') continue
      const ratio = medianRatio(p99s, valuesOf(mixed, request, 'p99'))
      verdicts.push(verdict(own, `${request} p99 at most ${duringJob} times that of mixed`, ratio, ratio <= duringJob))
    }

  const rival = find(results, 'mixed', EXTENDDB)
  for (const request of mixed && rival ? requestsOf(mixed) : []) {
    const ratio = medianRatio(valuesOf(mixed!, request, 'p99'), valuesOf(rival!, request, 'p99'))
    verdicts.push(verdict(mixed!, `${request} p99 at most that of ${EXTENDDB}`, ratio, ratio <= 1))
  }

  if (mixed?.turns[0]?.collecting !== undefined) {
    const percent = collectingPercent(mixed)
    const most = CLUSTER.mixedCollectingPercent
    verdicts.push(verdict(mixed, `garbage collection under ${most} % of a thread's time`, percent, percent < most))
  }

  const index = find(results, 'index', OWN)
  if (index) {
    const least = CLUSTER.index.itemsPerSecond
    const rate = median(index.turns.map(({ itemsPerSecond = 0 }) => itemsPerSecond))
    verdicts.push(verdict(index, `at least ${least} items per second`, rate, rate >= least))
  }
  return verdicts
}

function collectingPercent({ turns }: Result): number {
  return median(turns.map(({ collecting = Number.NaN }) => 100 * collecting))
}

function itemNotes({ turns }: Result): string[] {
  return turns.flatMap(({ itemsPerSecond }) =>
    itemsPerSecond === undefined ? [] : `${figure(itemsPerSecond)} items/s`,
  )
}

function verdict(result: Result, target: string, value: number, isReached: boolean): Verdict {
  const isClean = errorsOf(result).length === 0 && result.turns.every(turn => turn.isJobFinished !== false)
  return { contestant: result.contestant, row: result.load, target, value, isMet: isReached && isClean }
}

function find(results: Result[], load: string, contestant: string): Result | undefined {
  return results.find(result => result.load === load && result.contestant === contestant)
}

/** Returns the successful requests per second of a turn, of all kinds together. */
export function rateOf({ speeds }: Turn): number {
  return Object.values(speeds).reduce((sum, { perSecond }) => sum + perSecond, 0)
}

function ratesOf({ turns }: Result): number[] {
  return turns.map(rateOf)
}

/** Returns the CPU time of storage nodes and API servers in each round. */
function ownCpuOf({ turns }: Result): number[] {
  return turns.map(({ cpu }) => cpu.storage! + cpu.server!)
}

function cpuColumns({ turns }: Result): [servers: string, byRole: string] {
  const roles = Object.keys(turns[0]!.cpu).map(role => ({ role, used: median(turns.map(({ cpu }) => cpu[role]!)) }))
  const servers = roles.reduce((sum, { role, used }) => (role === 'client' ? sum : sum + used), 0)
  return [servers.toFixed(0), roles.map(({ role, used }) => `${role} ${used.toFixed(0)}`).join(', ')]
}
