/** Measures the delay from a write to a NATS subscriber or to a trigger's function. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../scripts/harness/wait.ts'
import { ask, Connection, encodeRequest } from '../client.ts'
import type { Running } from '../contestants.ts'
import { load } from '../process.ts'
import { tableOf } from '../workload.ts'
import { begin, publishing, type Servers, withNats } from './servers.ts'

export type Pace = { rate: number; seconds: number }
/** Milliseconds, from when a PutItem was due. */
type Latency = { p50: number; p99: number }
/** `put` is the part of the delay until the PutItem was answered. `sent` is the puts per second. */
export type Delivery = Latency & { put: Latency; sent: number }

const TABLE = 'timed'
const CONNECTIONS = 16
const LATE_MS = 1000
/** Code that is not compiled yet costs several times as much: puts of these seconds do not count. */
const WARMUP = 3

export async function toSubscriber(setup: Servers, pace: Pace): Promise<Delivery> {
  const { port } = await serving(setup, publishing(setup))
  return withNats(setup, async connection => {
    const watch = new Watch()
    connection.subscribe(`tavola.changes.*.${TABLE}.*`, { callback: (_, message) => watch.see(message.string()) })
    await connection.flush()
    return measure(port, setup.bytes, pace, watch)
  })
}

/** Without NATS: triggers read changes where they are recorded. */
export async function toFunction(setup: Servers, pace: Pace): Promise<Delivery> {
  const { port } = await serving(setup, [])
  const watch = new Watch()
  const target = createServer(async (request: IncomingMessage, response: ServerResponse) => {
    let event = ''
    for await (const piece of request.setEncoding('utf8')) event += piece
    watch.see(event)
    response.end('{}')
  }).listen(0, '127.0.0.1')
  await once(target, 'listening')
  try {
    await makeTrigger(port, `http://127.0.0.1:${(target.address() as AddressInfo).port}/`)
    return await measure(port, setup.bytes, pace, watch)
  } finally {
    target.closeAllConnections()
    target.close()
  }
}

async function serving(setup: Servers, args: string[]): Promise<Running> {
  const started = await begin(setup, args)
  const table = { ...tableOf(1, setup.bytes), name: TABLE, viewType: 'NEW_IMAGE' }
  await load({ kind: 'fill', port: started.port, table })
  return started
}

async function makeTrigger(port: number, FunctionName: string): Promise<void> {
  const { Table } = JSON.parse(String(await ask(port, 'DescribeTable', { TableName: TABLE })))
  const response = await fetch(`http://127.0.0.1:${port}/2015-03-31/event-source-mappings`, {
    method: 'POST',
    headers: {
      Authorization:
        'AWS4-HMAC-SHA256 Credential=bench/20260101/us-east-1/lambda/aws4_request, SignedHeaders=host;x-amz-date, Signature=0',
      'X-Amz-Date': '20260101T000000Z',
    },
    body: JSON.stringify({ EventSourceArn: Table.LatestStreamArn, FunctionName, StartingPosition: 'TRIM_HORIZON' }),
  })
  if (!response.ok) throw new Error(`no trigger could be made: ${response.status} ${await response.text()}`)
}

/** When items were due, and how long after that their changes were seen. */
class Watch {
  readonly latencies: number[] = []
  readonly answers: number[] = []
  readonly #due = new Map<string, number>()
  #hasSeen = false

  expect(id: string, due: number): void {
    this.#due.set(id, due)
  }

  /** `text` holds one or more records. Duplicates count once. */
  see(text: string): void {
    this.#hasSeen = true
    for (const [, id] of text.matchAll(/"Keys":\{"pk":\{"S":"([^"]+)"/g)) {
      const due = this.#due.get(id!)
      if (due === undefined) continue
      this.latencies.push(performance.now() - due)
      this.#due.delete(id!)
    }
  }

  async first(): Promise<void> {
    await until(() => this.#hasSeen)
  }

  get missing(): number {
    return this.#due.size
  }
}

async function measure(port: number, bytes: number, pace: Pace, watch: Watch): Promise<Delivery> {
  // Only the first change waits for the stream to be created and its reader to start.
  await ask(port, 'PutItem', putOf('first', bytes))
  await watch.first()
  const sent = await send(port, bytes, pace, watch)
  await sleep(LATE_MS)
  if (watch.missing > 0) console.error(`${watch.missing} changes were not seen in time`)
  return { ...latencyOf(watch.latencies), put: latencyOf(watch.answers), sent }
}

function latencyOf(all: number[]): Latency {
  const sorted = all.toSorted((a, b) => a - b)
  const at = (share: number) => sorted[Math.floor(sorted.length * share)] ?? Number.NaN
  return { p50: at(0.5), p99: at(0.99) }
}

/** @returns puts a second */
async function send(port: number, bytes: number, { rate, seconds }: Pace, watch: Watch): Promise<number> {
  const connections = await Promise.all(Array.from({ length: CONNECTIONS }, () => Connection.open(port)))
  const begin = performance.now()
  const warm = rate * WARMUP
  const count = warm + rate * seconds
  let next = 0
  await Promise.all(
    connections.map(async connection => {
      while (next < count) {
        const n = next++
        const due = begin + (n * 1000) / rate
        const left = due - performance.now()
        if (left > 0) await sleep(left)
        if (n >= warm) watch.expect(`timed-${n}`, due)
        await connection.send(encodeRequest(port, 'PutItem', putOf(`timed-${n}`, bytes)))
        if (n >= warm) watch.answers.push(performance.now() - due)
      }
    }),
  )
  const took = (performance.now() - begin) / 1000
  for (const connection of connections) connection.close()
  return count / took
}

function putOf(pk: string, bytes: number): object {
  return { TableName: TABLE, Item: { pk: { S: pk }, sk: { N: '0' }, text: { S: 'x'.repeat(bytes) } } }
}
