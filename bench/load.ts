/**
 * The built-in load generator runs as its own process. `node bench/load.ts '{"port":8000,...}'` prints a line of JSON.
 */

import { waitFor } from '../scripts/harness/wait.ts'
import { ask, Connection, encodeRequest, Refusal } from './client.ts'
import { POOL_BYTES, poolOf, type Requests } from './request-pool.ts'
import { BATCH, type BenchTable, batchOf, createTable } from './workload.ts'

export type FillTask = { kind: 'fill'; port: number; table: BenchTable }
export type RunTask = Requests & {
  kind: 'run'
  connections: number
  /** The measured seconds follow `warmup` seconds that are not measured. */
  seconds: number
  warmup: number
  /** A fixed number of requests per second. Latencies then count from when each was due. Undefined means full load. */
  rate?: number
}
export type LoadTask = FillTask | RunTask

export type LoadResult = {
  requests: number
  perSecond: number
  /** Milliseconds. */
  p50: number
  p99: number
  /** Refusals for overload, by error name. They are not included in `requests`. */
  errors: Record<string, number>
  /** Share of its core that the load generator used. Near 1 the figure is its limit rather than the server's. */
  busy: number
  /** Microseconds of CPU that the server's processes used for one request, if that was measured. */
  serverCpu?: number
}

const FILL_CONNECTIONS = 8
const ACTIVE_TIMEOUT_MS = 30_000

/** These errors are expected under load. Any other ends the run. */
const OVERLOAD = /Throttling|ThroughputExceeded|LimitExceeded|ServiceUnavailable|TransactionConflict|^503$/

const task = JSON.parse(process.argv[2]!) as LoadTask
console.log(JSON.stringify(task.kind === 'fill' ? await fill(task) : await run(task)))

async function fill({ port, table }: FillTask): Promise<{ items: number }> {
  await ask(port, 'CreateTable', createTable(table))
  await becomesActive(port, table)
  const batch = Math.max(1, Math.min(BATCH, Math.floor(POOL_BYTES / 4 / table.bytes)))
  let next = 0
  await withConnections(port, FILL_CONNECTIONS, async connection => {
    while (next < table.items) {
      const first = next
      next += batch
      const body = batchOf(table, first, Math.min(batch, table.items - first))
      const answer = await connection.send(encodeRequest(port, 'BatchWriteItem', body))
      if (!/"UnprocessedItems":\{\}/.test(answer.toString())) throw new Error(`not all was written: ${answer}`)
    }
  })
  return { items: table.items }
}

/** Some contestants need a moment until a new table is there. */
async function becomesActive(port: number, table: BenchTable): Promise<void> {
  const describe = async () => String(await ask(port, 'DescribeTable', { TableName: table.name }))
  const isActive = (answer: string) => /"TableStatus"\s*:\s*"ACTIVE"/.test(answer)
  await waitFor(`the table ${table.name} is ACTIVE`, describe, isActive, { limitMs: ACTIVE_TIMEOUT_MS, pauseMs: 50 })
}

async function run(task: RunTask): Promise<LoadResult> {
  const pool = await poolOf(task)
  const latencies: number[] = []
  const errors: Record<string, number> = {}
  const begin = performance.now() + task.warmup * 1000
  const end = begin + task.seconds * 1000
  let cpu: NodeJS.CpuUsage | undefined
  let next = 0
  const due = dueTimes(task.rate)
  await withConnections(task.port, task.connections, async connection => {
    for (let now = await due(); now < end; now = await due()) {
      const refused = await connection.send(pool[next++ % pool.length]!).then(none, overloadOf)
      const after = performance.now()
      // Only responses within the measured seconds count.
      if (after >= begin && after < end) {
        cpu ??= process.cpuUsage()
        if (refused === undefined) latencies.push(after - now)
        else errors[refused] = (errors[refused] ?? 0) + 1
      }
    }
  })
  const { user, system } = process.cpuUsage(cpu)
  latencies.sort((a, b) => a - b)
  const at = (share: number) => latencies[Math.floor(latencies.length * share)] ?? 0
  return {
    requests: latencies.length,
    perSecond: latencies.length / task.seconds,
    p50: at(0.5),
    p99: at(0.99),
    errors,
    busy: (user + system) / 1e6 / task.seconds,
  }
}

/** Returns a function that waits until the next request is due. Without a rate, it does not wait. */
function dueTimes(rate: number | undefined): () => number | Promise<number> {
  if (rate === undefined) return () => performance.now()
  let next = performance.now()
  return async () => {
    const time = (next += 1000 / rate)
    const early = time - performance.now()
    if (early > 0) await new Promise(resolve => setTimeout(resolve, early))
    return time
  }
}

async function withConnections(
  port: number,
  count: number,
  work: (connection: Connection) => Promise<void>,
): Promise<void> {
  const connections = await Promise.all(Array.from({ length: count }, () => Connection.open(port)))
  await Promise.all(connections.map(work))
  for (const connection of connections) connection.close()
}

function none(): undefined {}

/** Returns the name of an overload error and rethrows any other error. */
function overloadOf(error: Error): string {
  if (error instanceof Refusal) {
    const reason = OVERLOAD.exec(error.code)?.[0] ?? /TransactionConflict/.exec(error.message)?.[0]
    if (reason !== undefined) return reason
  }
  throw error
}
