/** `npm run bench -- vector-put [CHECKOUT]` measures the server's CPU time for a PutItem with 768 numbers. */
import { randomOf } from '../scripts/harness/random.ts'
import { ask, Connection, encodeRequest } from './client.ts'
import { launch, type Running, stopAll, tavola, variant } from './contestants.ts'
import { cpuMicroseconds } from './process.ts'
import { table as markdownTable } from './report.ts'
import { median } from './statistics.ts'
import { tableInput } from './vectors/tavola.ts'

const DIMENSIONS = 768
const PUTS = 600
const ROUNDS = 5
const CONNECTIONS = 8
const ARGS = ['--processes', '1']

const random = randomOf(1, 0)
/** An SDK prints each float of a model with the 17 digits of a double. */
const vectors = Array.from({ length: 50 }, () =>
  Float32Array.from({ length: DIMENSIONS }, () => (random.next() - 0.5) / 8),
)
const lists = vectors.map(vector => JSON.stringify({ L: Array.from(vector, float => ({ N: String(float) })) }))
const binaries = vectors.map(({ buffer }) => JSON.stringify({ B: Buffer.from(buffer).toString('base64') }))

const checkout = process.argv[2]
const own = await launch(tavola(ARGS))
const other = checkout === undefined ? undefined : await launch(variant('other', ARGS, checkout))
try {
  const cases = [
    ...(other ? [{ name: 'numbers, other checkout', server: other, table: 'numbers', values: lists }] : []),
    { name: 'numbers', server: own, table: 'numbers', values: lists },
    { name: 'numbers with a vector index', server: own, table: 'indexed', values: lists },
    { name: 'one binary value', server: own, table: 'binary', values: binaries },
  ].map(each => ({ ...each, costs: [] as number[] }))
  for (const { server, table } of cases)
    await ask(server.port, 'CreateTable', tableInput(table, DIMENSIONS, table === 'indexed' ? ['COSINE'] : []))
  // The first two rounds warm the servers up.
  for (let round = -2; round < ROUNDS; round++) {
    for (const { server, table, values, costs } of cases) {
      const cost = await measure(server, table, values, round)
      if (round >= 0) costs.push(cost)
    }
  }
  const lines = cases.map(({ name, costs }) => [name, median(costs).toFixed(0)])
  console.log(markdownTable(['item', 'CPU per PutItem, µs'], lines))
} finally {
  await stopAll(other ? [own, other] : [own])
}

async function measure({ port, process }: Running, table: string, values: string[], round: number): Promise<number> {
  const requests = Array.from({ length: PUTS }, (_, i) => {
    const item = `{"id":{"S":"${round}/${i}"},"v":${values[i % values.length]}}`
    return encodeRequest(port, 'PutItem', `{"TableName":"${table}","Item":${item}}`)
  }).values()
  const before = cpuMicroseconds([process.pid!])
  const work = async () => {
    const connection = await Connection.open(port)
    for (const request of requests) await connection.send(request)
    connection.close()
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, work))
  return (cpuMicroseconds([process.pid!]) - before) / PUTS
}
