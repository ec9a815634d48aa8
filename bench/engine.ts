/**
 * `npm run bench -- engine` measures the engine's ceiling. It starts two processes, loads only the connections that
 * went to the request process, and reports the CPU of each main thread. It needs Linux and `ss`.
 */
import { execFileSync } from 'node:child_process'
import { Connection } from './client.ts'
import { launch, stopAll, tavola } from './contestants.ts'
import { load, mainThreadMicroseconds, processTree, useAllCores } from './process.ts'
import { table as markdownTable } from './report.ts'
import { poolOf } from './request-pool.ts'
import { type Operation, tableOf } from './workload.ts'

const CONNECTIONS = 128
const TURN_MS = 2000

useAllCores(true)
const table = tableOf(10_000)
const server = await launch(tavola(['--processes', '2']))
const { port } = server
const pids = processTree(server.process.pid!)
try {
  await load({ kind: 'fill', port, table })
  const lines: string[][] = []
  for (const operation of ['GetItem', 'Query', 'PutItem', 'UpdateItem'] as const) lines.push(await measure(operation))
  console.log(markdownTable(['operation', 'engine µs', 'request process µs', 'ceiling /s'], lines))
} finally {
  await stopAll([server])
}

async function measure(operation: Operation): Promise<string[]> {
  const pool = await poolOf({ port, table, operation })
  await turn(pool)
  const [engine, front] = await turn(pool)
  return [operation, ...[engine!, front!, 1e6 / engine!].map(figure => figure.toFixed(0))]
}

/** Returns the microseconds per request of each process. */
async function turn(pool: Buffer[]): Promise<number[]> {
  const connections: Connection[] = []
  while (connections.length < CONNECTIONS) {
    const connection = await Connection.open(port)
    await connection.send(pool[0]!)
    connections.push(connection)
  }
  const sockets = execFileSync('ss', ['-tnp', `sport = :${port}`], { encoding: 'utf8' }).split('\n')
  const diverted = sockets.filter(line => line.includes(`pid=${pids[1]},`)).join()
  const before = pids.map(mainThreadMicroseconds)
  const end = performance.now() + TURN_MS
  let sent = 0
  async function send(connection: Connection): Promise<void> {
    const { localPort } = connection
    while (performance.now() < end && connection.localPort === localPort)
      await connection.send(pool[sent++ % pool.length]!)
  }
  // The server may move some connections to another process. They then stop sending.
  await Promise.allSettled(connections.filter(({ localPort }) => diverted.includes(`:${localPort} `)).map(send))
  const costs = pids.map((pid, i) => (mainThreadMicroseconds(pid) - before[i]!) / sent)
  for (const connection of connections) connection.close()
  if (sent <= CONNECTIONS) throw new Error('the request process served almost no requests')
  return costs
}
