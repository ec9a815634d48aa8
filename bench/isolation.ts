/**
 * Measures a quiet team's latency beside another team's floods, and what the floods keep of their rate.
 *
 *   --floods put,scan    some of the floods in isolation/floods.ts
 *   --baseline dc4cf60c  a commit or checkout that takes turns with this one
 *   --rounds 3           each round starts new clusters, and reverses the order
 *   --seconds 8          the measured time of a turn, after its first three seconds
 *   --no-excess          leaves out the turn in which a flood has all its connections and no neighbour
 */
import { parseArgs } from 'node:util'
import { FLOODS } from './isolation/floods.ts'
import { startInstallation } from './isolation/installation.ts'
import { floodAlone, type Quiet, quietAlone, type Together, together } from './isolation/turns.ts'
import { atLeast, checkoutOf, choose } from './options.ts'
import { unpin } from './process.ts'
import { table } from './report.ts'
import { median, medianRatio } from './statistics.ts'

/** `enough` and `excess` are the flood's rates alone, with a tenth of its connections and with all. */
type Round = Together & { alone: Quiet; enough: number; excess: number | undefined }

const { values } = parseArgs({
  allowNegative: true,
  options: {
    floods: { type: 'string' },
    baseline: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '8' },
    excess: { type: 'boolean', default: true },
  },
})
const floods = choose('--floods', values.floods, new Map(Object.keys(FLOODS).map(name => [name, name])))
const ms = 1000 * atLeast('--seconds', values.seconds, 1)
const checkouts: [name: string, folder?: string][] = [['tavola']]
if (values.baseline) checkouts.push(['baseline', await checkoutOf(values.baseline)])
const results = new Map(floods.flatMap(flood => checkouts.map(([name]) => [`${flood}, ${name}`, [] as Round[]])))

unpin()
for (let round = 0; round < atLeast('--rounds', values.rounds, 1); round++) {
  for (const [name, checkout] of checkouts) await measure(name, checkout)
  for (const list of [checkouts, floods]) list.reverse()
}
report()

async function measure(name: string, checkout: string | undefined): Promise<void> {
  const installation = await startInstallation(checkout)
  // These turns let both API servers compile their code.
  for (const flood of ['servers', 'get']) await floodAlone(installation, flood, 1000, 0.1)
  const alone = await quietAlone(installation, ms)
  for (const flood of floods) {
    const enough = (await floodAlone(installation, flood, ms / 2, 0.1)).served
    const excess = values.excess && !checkout ? (await floodAlone(installation, flood, ms / 2)).served : undefined
    const round = { ...(await together(installation, flood, ms)), alone, enough, excess }
    results.get(`${flood}, ${name}`)!.push(round)
    console.error(
      `${flood}, ${name}: ${round.served.toFixed(0)} of ${enough.toFixed(0)} per second; quiet p99 ${round.steady.get.p99.toFixed(0)} ms`,
    )
  }
  await installation.stop()
}

function report(): void {
  const [quiet, loud]: [string[][], string[][]] = [[], []]
  const best = ({ enough, excess = 0 }: Round) => Math.max(enough, excess)
  const shown = (value: number, digits: number) => (Number.isNaN(value) ? '' : value.toFixed(digits))
  for (const [name, rounds] of results) {
    const of = (figure: (round: Round) => number, digits = 0) => shown(median(rounds.map(figure)), digits)
    const sum = (figure: 'failed' | 'lostLeases') => String(rounds.reduce((total, round) => total + round[figure], 0))
    const latency = (phase: 'steady' | 'onset', operation: keyof Quiet) =>
      (['p50', 'p99'] as const).map(at => {
        const ratio = of(round => round[phase][operation][at] / round.alone[operation][at], 1)
        return `${of(round => round[phase][operation][at])} (${ratio})`
      })
    const latencies = [latency('steady', 'get'), latency('steady', 'put'), latency('onset', 'get')].flat()
    quiet.push([name, ...latencies, sum('failed'), sum('lostLeases')])
    const baseline = results.get(name.replace('tavola', 'baseline')) ?? []
    loud.push([
      name,
      of(best),
      shown(
        medianRatio(
          rounds.map(({ enough }) => enough),
          baseline.map(best),
        ),
        2,
      ),
      of(round => (round.excess ?? Number.NaN) / best(round), 2),
      of(round => round.served / best(round), 2),
      of(({ refused }) => refused),
    ])
  }
  console.log("The quiet team's latency in ms, and as a multiple of what it has alone:\n")
  console.log(
    table(['Flood', 'Get p50', 'p99', 'Put p50', 'p99', 'First 3 s: get p50', 'p99', 'Failed', 'Lost leases'], quiet),
  )
  console.log("\nThe flood's requests per second, and shares of that:\n")
  console.log(table(['Flood', 'Best alone', 'Of baseline', 'All connections', 'Beside the team', 'Refused/s'], loud))
}
