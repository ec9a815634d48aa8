/**
 * Sends DynamoDB requests over raw sockets. It shares the cores with the server, so it does as little as possible.
 * A pool of prepared requests would not do, because the second request for a key finds it cached.
 */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { allowTimeout, until } from '../../scripts/harness/wait.ts'
import { encodeRequest } from '../client.ts'
import { now, type Request, type Sample, type StopTraffic, type Traffic } from './contestant.ts'
import {
  anyPlace,
  below,
  type Dataset,
  HOT_ITEMS,
  hotStride,
  itemText,
  KEY_PREFIX,
  keyText,
  NEW_KEYS,
  newPlace,
  placeOf,
  QUERY_ITEMS,
  TABLE,
} from './dataset.ts'
import { ASSIGNEE_INDEX, anyAssignee, anyTwoTickets, TICKET_TABLE, TICKETS, ticketText } from './tickets.ts'

/**
 * Unless `isSigned`, all requests of an operation carry the same signature, which an open server does not verify. With
 * `ca`, the port serves HTTPS.
 */
export type Target = { port: number; dataset: Dataset; isSigned: boolean; ca?: Buffer }

/** A successful response has at least as many bytes as its `items`. */
type Shape = { operation: string; items: number; body(dataset: Dataset): string }

/** `missing` is the number of bytes of the current response that have yet to arrive. */
type Client = { socket: Socket; sample: Sample | undefined; missing: number; isClosing: boolean }

/** Requests that have no answer this long after the end of the traffic count as errors. */
const DRAIN_MS = 5000

const put = (item: string) => `{"TableName":"${TABLE}","Item":${item}}`

export function getItemBody(dataset: Dataset, index: number): string {
  return `{"TableName":"${TABLE}","Key":{${keyText(...placeOf(dataset, index))}}}`
}

function queryBody(dataset: Dataset): string {
  const pk = `":pk":{"S":"${KEY_PREFIX}${anyPlace(dataset)[0]}"}`
  const start = `{"TableName":"${TABLE}","KeyConditionExpression":"pk = :pk`
  if (dataset.perKey === QUERY_ITEMS) return `${start}","ExpressionAttributeValues":{${pk}}}`
  const sk = `":sk":{"N":"${below(dataset.perKey - QUERY_ITEMS + 1)}"}`
  return `${start} AND sk >= :sk","Limit":${QUERY_ITEMS},"ExpressionAttributeValues":{${pk},${sk}}}`
}

function listBody(): string {
  return JSON.stringify({
    TableName: TICKET_TABLE,
    IndexName: ASSIGNEE_INDEX,
    KeyConditionExpression: 'assignee = :assignee',
    ExpressionAttributeValues: { ':assignee': { N: String(anyAssignee()) } },
    Limit: QUERY_ITEMS,
  })
}

function openBody(): string {
  const item = ticketText(itemText(TICKETS, ...newPlace(TICKETS), below(NEW_KEYS)))
  return `{"TableName":"${TICKET_TABLE}","ConditionExpression":"attribute_not_exists(pk)","Item":${item}}`
}

function assignBody(place: [collection: number, sk: number]): string {
  const update =
    '"UpdateExpression":"SET assignee = :assignee ADD revision :one","ConditionExpression":"revision >= :one"'
  const values = `"ExpressionAttributeValues":{":assignee":{"N":"${anyAssignee()}"},":one":{"N":"1"}}`
  return `{"TableName":"${TICKET_TABLE}","Key":{${keyText(...place)}},${update},${values}}`
}

const SHAPES: Record<Request, Shape> = {
  GetItem: { operation: 'GetItem', items: 1, body: dataset => getItemBody(dataset, below(dataset.items)) },
  'consistent GetItem': {
    operation: 'GetItem',
    items: 1,
    body: dataset => `{"ConsistentRead":true,${getItemBody(dataset, below(dataset.items)).slice(1)}`,
  },
  'hot GetItem': {
    operation: 'GetItem',
    items: 1,
    body: dataset => getItemBody(dataset, below(HOT_ITEMS) * hotStride(dataset)),
  },
  Query: { operation: 'Query', items: QUERY_ITEMS, body: queryBody },
  PutItem: {
    operation: 'PutItem',
    items: 0,
    body: dataset => put(itemText(dataset, ...anyPlace(dataset), below(NEW_KEYS))),
  },
  'new PutItem': {
    operation: 'PutItem',
    items: 0,
    body: dataset => put(itemText(dataset, ...newPlace(dataset), below(NEW_KEYS))),
  },
  'read ticket': {
    operation: 'GetItem',
    items: 1,
    body: () => `{"TableName":"${TICKET_TABLE}","ConsistentRead":true,"Key":{${keyText(...anyPlace(TICKETS))}}}`,
  },
  'list tickets': { operation: 'Query', items: 0, body: listBody },
  'open ticket': { operation: 'PutItem', items: 0, body: openBody },
  'assign ticket': { operation: 'UpdateItem', items: 0, body: () => assignBody(anyPlace(TICKETS)) },
  'assign two tickets': {
    operation: 'TransactWriteItems',
    items: 0,
    body: () => `{"TransactItems":[${anyTwoTickets().map(place => `{"Update":${assignBody(place)}}`)}]}`,
  },
}

/** Returns DynamoDB's name of the error, or the status if the start of the response has none. */
function errorOf(response: string): string {
  return /"__type":"[^"#]*#(\w+)"/.exec(response)?.[1] ?? `status ${response.slice(9, 12)}`
}

export async function generate(target: Target, traffic: Traffic): Promise<StopTraffic> {
  const generator = new Generator(target, traffic)
  await generator.start()
  return () => generator.stop()
}

class Generator {
  readonly #target: Target
  readonly #traffic: Traffic
  /** Each request appears as often as its share says. */
  readonly #lottery: Request[]
  readonly #heads = new Map<string, string>()
  readonly #buffer = Buffer.alloc(256 * 1024)
  readonly #clients = new Set<Client>()
  readonly #idle: Client[] = []
  /** All requests that have become due. Those from `#sent` on wait for a connection. */
  readonly #samples: Sample[] = []
  #sent = 0
  #nextDue = Number.POSITIVE_INFINITY
  #timer: NodeJS.Timeout | undefined
  #isRunning = false

  constructor(target: Target, traffic: Traffic) {
    this.#target = target
    this.#traffic = traffic
    this.#lottery = Object.entries(traffic.mix).flatMap(([request, share]) => Array(share).fill(request))
  }

  async start(): Promise<void> {
    await Promise.all(Array.from({ length: this.#traffic.connections }, () => once(this.#connect(), 'connect')))
    this.#isRunning = true
    this.#nextDue = now()
    if (this.#traffic.rate !== undefined) this.#timer = setInterval(() => this.#dispatch(), 1)
    this.#dispatch()
  }

  async stop(): Promise<Sample[]> {
    this.#isRunning = false
    clearInterval(this.#timer)
    await until(() => this.#idle.length >= this.#clients.size, DRAIN_MS).catch(allowTimeout)
    const unanswered = [...this.#clients].flatMap(({ sample }) => sample ?? []).concat(this.#samples.slice(this.#sent))
    for (const sample of unanswered) Object.assign(sample, { ms: now() - sample.due, error: 'unanswered' })
    for (const { socket } of this.#clients) socket.destroy()
    this.#clients.clear()
    return this.#samples
  }

  #connect(): Socket {
    const onread = { buffer: this.#buffer, callback: (length: number) => this.#receive(client, length) }
    const { port, ca } = this.#target
    const options = { host: '127.0.0.1', port, noDelay: true, onread }
    const socket: Socket = ca ? connectTls({ ...options, ca }).setNoDelay() : connect(options)
    const client: Client = { socket, sample: undefined, missing: 0, isClosing: false }
    this.#clients.add(client)
    this.#idle.push(client)
    // An error is followed by `close`.
    socket.on('error', () => {}).on('close', () => this.#replace(client))
    return socket
  }

  /** Like an SDK, the generator reconnects when the server closes a connection. */
  #replace(client: Client): void {
    if (!this.#clients.delete(client)) return
    client.socket.destroy()
    if (client.sample) Object.assign(client.sample, { ms: now() - client.sample.due, error: 'connection lost' })
    if (this.#idle.includes(client)) this.#idle.splice(this.#idle.indexOf(client), 1)
    if (this.#isRunning) this.#connect().once('connect', () => this.#dispatch())
  }

  /** Adds the requests that have become due, and gives waiting requests to idle connections. */
  #dispatch(): void {
    const { rate } = this.#traffic
    const time = now()
    if (this.#isRunning && rate === undefined) for (let i = 0; i < this.#idle.length; i++) this.#add(time)
    else if (this.#isRunning && rate !== undefined)
      for (; this.#nextDue <= time; this.#nextDue -= (Math.log(1 - Math.random()) * 1000) / rate)
        this.#add(this.#nextDue)
    while (this.#idle.length > 0 && this.#sent < this.#samples.length) {
      const client = this.#idle.shift()!
      client.sample = this.#samples[this.#sent++]!
      client.socket.write(this.#encode(SHAPES[client.sample.request]), 'latin1')
    }
  }

  #add(due: number): void {
    this.#samples.push({ request: this.#lottery[below(this.#lottery.length)]!, due, ms: Number.NaN, error: undefined })
  }

  #encode({ operation, body }: Shape): string | Buffer {
    const { port, dataset, isSigned } = this.#target
    const text = body(dataset)
    if (isSigned) return encodeRequest(port, operation, text)
    if (!this.#heads.has(operation))
      this.#heads.set(operation, encodeRequest(port, operation, {}).toString().split('Content-Length')[0]!)
    return `${this.#heads.get(operation)}Content-Length: ${text.length}\r\n\r\n${text}`
  }

  /** On loopback, the head of a response arrives in one piece. */
  #receive(client: Client, length: number): true {
    const { sample } = client
    if (!sample) return true
    if (client.missing === 0) {
      const head = this.#buffer.toString('latin1', 0, Math.min(length, 512))
      const bytes = Number(/content-length: (\d+)/i.exec(head)![1])
      client.missing = head.indexOf('\r\n\r\n') + 4 + bytes
      if (!head.startsWith('200', 9)) sample.error = errorOf(this.#buffer.toString('latin1', 0, length))
      else if (bytes < SHAPES[sample.request].items * this.#target.dataset.bytes) sample.error = 'items missing'
      client.isClosing = /connection: close/i.test(head)
    }
    client.missing -= length
    if (client.missing > 0) return true
    sample.ms = now() - sample.due
    client.sample = undefined
    if (client.isClosing) this.#replace(client)
    else this.#idle.push(client)
    this.#dispatch()
    return true
  }
}
