/** Measures a busy table and its quiet neighbour at full load, at three times that, and beside scans. */

import { fileURLToPath } from 'node:url'
import { endServer, runGenerator } from '../process.ts'
import { table } from '../report.ts'
import { median } from '../statistics.ts'
import { tableOf } from '../workload.ts'
import type { OfferResult, OfferTask } from './offer.ts'
import { startFilled } from './server.ts'

const GENERATOR = fileURLToPath(new URL('./offer.ts', import.meta.url))
const BUSY = tableOf(2000)
const QUIET = tableOf(100)

/** The generators need part of this to start. An overload must also outlast the time for which bursts are absorbed. */
const WARMUP_MS = { steady: 1000, overload: 2500 }

const POOLS = [256, 1000]

type Load = Pick<OfferTask, 'table' | 'operation' | 'connections' | 'rate'>

type Turn = { busy: OfferResult; quiet: OfferResult }
type Round = Map<string, Turn>
type Run = (warmupMs: number, ...loads: Load[]) => Promise<Turn>

const FULL = 'full'
const NEIGHBOUR: Load = { table: QUIET, operation: 'GetItem', connections: 16, rate: 200 }
const SCANS: Load = { table: BUSY, operation: 'Scan', connections: 16 }

export async function measureOverload(
  operations: Load['operation'][],
  seconds: number,
  rounds: number,
  fairQueue: string,
): Promise<void> {
  const server = await startFilled(['--enforce-capacity', `--fair-queue=${fairQueue}`], [BUSY, QUIET])
  const run: Run = async (warmupMs, ...loads) => {
    const common = { port: server.port, seconds, from: Date.now() + warmupMs }
    const [quiet, busy] = await Promise.all([NEIGHBOUR, ...loads].map(load => offer({ ...common, ...load })))
    return { quiet: quiet!, busy: busy ?? quiet! }
  }
  const lines: string[][] = []
  for (const operation of operations) {
    const all: Round[] = []
    while (all.length < rounds) all.push(await round(run, operation))
    for (const name of all[0]!.keys()) lines.push([`${operation}, ${name}`, ...cells(all, name)])
  }
  console.log(table(['Load', 'Admitted/s', 'Refused/s', 'p99, ms', 'Neighbour p99, ms', 'Neighbour refused/s'], lines))
  console.log(`Alone, the neighbour's p99 is ${(await run(WARMUP_MS.steady)).quiet.p99.toFixed(1)} ms.`)
  await endServer(server)
}

async function round(run: Run, operation: Load['operation']): Promise<Round> {
  const full = { table: BUSY, operation, connections: 64 }
  const turns: Round = new Map([[FULL, await run(WARMUP_MS.overload, full)]])
  const rate = 3 * turns.get(FULL)!.busy.admitted
  for (const connections of POOLS)
    turns.set(`three times, ${connections} connections`, await run(WARMUP_MS.overload, { ...full, connections, rate }))
  return turns.set('full, beside 16 scans', await run(WARMUP_MS.steady, full, SCANS))
}

/** Returns medians. Each ratio is to the full load of the same round, because the machine's speed drifts. */
function cells(rounds: Round[], name: string): string[] {
  const of = (figure: (turn: Turn) => number) => median(rounds.map(turns => figure(turns.get(name)!))).toFixed(0)
  const withRatio = (figure: (turn: Turn) => number) =>
    `${of(figure)} (${median(rounds.map(turns => figure(turns.get(name)!) / figure(turns.get(FULL)!))).toFixed(2)})`
  return [
    withRatio(({ busy }) => busy.admitted),
    of(({ busy }) => busy.refused),
    withRatio(({ busy }) => busy.p99),
    withRatio(({ quiet }) => quiet.p99),
    String(Math.max(...rounds.map(turns => turns.get(name)!.quiet.refused))),
  ]
}

/** The generators share a core. The neighbour's has priority, or its latency would include its own wait for the CPU. */
async function offer(task: OfferTask): Promise<OfferResult> {
  const command = ['nice', '-n', task.table === QUIET ? '0' : '19', process.execPath, GENERATOR, JSON.stringify(task)]
  const output = await runGenerator(command, (task.seconds + 60) * 1000)
  return JSON.parse(output) as OfferResult
}
