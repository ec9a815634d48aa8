/**
 * `npm run bench -- bulk` measures how fast a whole table is written and read: with BatchWriteItem and Scan, and with
 * import and export where a contestant has them. See README.md.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { METHODS, type Method, prepareExports, remove } from './bulk/methods.ts'
import { Refusal } from './client.ts'
import { FLOOR, gather, launch, NAMES, type Running, stopAll } from './contestants.ts'
import { isPinned } from './process.ts'
import { table as printed } from './report.ts'
import { median } from './statistics.ts'
import { tableOf } from './workload.ts'

const { values } = parseArgs({
  options: {
    contestants: { type: 'string', default: NAMES.filter(name => name !== FLOOR.name).join() },
    items: { type: 'string', default: '50000' },
    bytes: { type: 'string', default: '1000' },
    rounds: { type: 'string', default: '3' },
    disk: { type: 'string' },
    /** The folder for bulk.md. */
    out: { type: 'string' },
  },
})
const table = tableOf(Number(values.items), Number(values.bytes))
const rounds = Number(values.rounds)
const methods = Object.keys(METHODS) as Method[]
const running: Running[] = []
/** MB a second of each round, by contestant and way. */
const speeds = new Map<string, number[]>()

try {
  await main()
} finally {
  await stopAll(running)
}

async function main(): Promise<void> {
  if (!isPinned()) console.log('servers and load cannot be pinned to separate cores, so the figures are unreliable')
  for (const contestant of await gather(values.contestants.split(','), line => console.log(line)))
    running.push(await launch(contestant, 1, values.disk))
  console.log(`${rounds} rounds, ${table.items} items of ${table.bytes} bytes`)
  for (let round = 1; round <= rounds; round++) for (const server of running) await turn(server, round)
  const text = report()
  console.log(`\n${text}`)
  if (values.out === undefined) return
  await mkdir(values.out, { recursive: true })
  await writeFile(join(values.out, 'bulk.md'), `${text}\n`)
}

async function turn(server: Running, round: number): Promise<void> {
  const isAble = await timed(server, 'BatchWriteItem', round)
  if (isAble) await timed(server, 'Scan', round)
  const exports = await prepareExports(server, table).then(
    () => true,
    error => {
      if (!(error instanceof Refusal)) throw error
      if (round === 1) console.log(`${server.name} does not export: ${error.message}`)
      return false
    },
  )
  if (exports && (await timed(server, 'export', round))) await timed(server, 'import', round)
  await remove(server.port, table.name)
}

/** Prints a note and returns false if the server does not support it. */
async function timed(server: Running, method: Method, round: number): Promise<boolean> {
  const label = `round ${round}, ${server.name}, ${method}`
  const begin = performance.now()
  let shown = begin
  const progress = (items: number) => {
    if (performance.now() - shown < 1000) return
    shown = performance.now()
    console.log(`${label}: ${Math.round((100 * items) / table.items)} %`)
  }
  try {
    await METHODS[method](server, table, progress)
  } catch (error) {
    console.log(`${label}: ${(error as Error).message}`)
    return false
  }
  const speed = (table.items * table.bytes) / 1e6 / ((performance.now() - begin) / 1000)
  console.log(`${label}: ${speed.toFixed(1)} MB/s`)
  const key = `${server.name} ${method}`
  speeds.set(key, [...(speeds.get(key) ?? []), speed])
  return true
}

/** Shows the medians, and how much faster export and import are than ordinary requests. */
function report(): string {
  const of = (name: string, method: Method) => median(speeds.get(`${name} ${method}`) ?? [])
  const figure = (value: number) => (Number.isNaN(value) ? '-' : value.toFixed(1))
  const lines = running.map(({ name }) => [
    name,
    ...methods.map(method => figure(of(name, method))),
    figure(of(name, 'export') / of(name, 'Scan')),
    figure(of(name, 'import') / of(name, 'BatchWriteItem')),
  ])
  return printed(['MB/s', ...methods, 'export of Scan', 'import of BatchWriteItem'], lines)
}
