/**
 * The load generator of all benchmarks. It sends DynamoDB requests over raw sockets, and does as little as possible,
 * because it shares the cores with the server.
 */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { allowTimeout, until } from '../../scripts/harness/wait.ts'
import { type Pace, startArrivals } from './arrivals.ts'
import { now, type Sample } from './sample.ts'

/** Without a rate, no connection is ever idle. */
export type Load<Name extends string> = Partial<Pace> & {
  port: number
  /** With it, the port serves HTTPS. */
  ca?: Buffer
  connections: number
  /** Like an SDK with a full pool, the generator gives up on a request that finds no connection. Its error is `unsent`. */
  shedsRequests?: boolean
  /** Chooses the kind of the next request. */
  choose(): Name
  /** Returns the HTTP message. Each character of a string is one byte. */
  encode(request: Name): string | Buffer
  /** A successful response that is shorter than this counts as an error. */
  leastBytes?(request: Name): number
  /** Is called with the beginning of each response other than 200. */
  onRefusal?(response: string): void
}

/** `missing` is the number of bytes of the current response that have yet to arrive. */
type Client<Name extends string> = {
  socket: Socket
  sample: Sample<Name> | undefined
  missing: number
  isClosing: boolean
}

/** Requests that have no answer this long after the end of the load count as errors. */
const DRAIN_MS = 5000

export class Generator<Name extends string> {
  readonly #load: Load<Name>
  readonly #buffer = Buffer.alloc(256 * 1024)
  readonly #clients = new Set<Client<Name>>()
  readonly #idle: Client<Name>[] = []
  /** The requests that are due. Those from `#sent` on wait for a connection. */
  readonly #due: Sample<Name>[] = []
  #sent = 0
  readonly #ended: Sample<Name>[] = []
  #stopArrivals: (() => void) | undefined
  #isRunning = false

  /** Errors: a connection is refused. */
  static async start<Name extends string>(load: Load<Name>): Promise<Generator<Name>> {
    const generator = new Generator(load)
    await generator.#start()
    return generator
  }

  private constructor(load: Load<Name>) {
    this.#load = load
  }

  async #start(): Promise<void> {
    const { connections, rate, isRandom } = this.#load
    // More connections at once could overflow the server's accept queue.
    for (let i = 0; i < connections; i++) await once(this.#connect(), 'connect')
    this.#isRunning = true
    if (rate !== undefined) this.#stopArrivals = startArrivals({ rate, isRandom }, times => this.#arrive(times))
    this.#dispatch()
  }

  /** Returns the requests that have ended since the last call. */
  take(): Sample<Name>[] {
    return this.#ended.splice(0)
  }

  /** Ends the load, and returns the requests that have not been taken. */
  async stop(): Promise<Sample<Name>[]> {
    this.#isRunning = false
    this.#stopArrivals?.()
    await until(() => this.#idle.length >= this.#clients.size, DRAIN_MS).catch(allowTimeout)
    for (const { sample } of this.#clients) if (sample) this.#end(sample, 'unanswered')
    this.#endWaiting('unanswered')
    for (const { socket } of this.#clients) socket.destroy()
    this.#clients.clear()
    return this.take()
  }

  #connect(): Socket {
    const onread = { buffer: this.#buffer, callback: (length: number) => this.#receive(client, length) }
    const { port, ca } = this.#load
    const options = { host: '127.0.0.1', port, noDelay: true, onread }
    const socket: Socket = ca ? connectTls({ ...options, ca }).setNoDelay() : connect(options)
    const client: Client<Name> = { socket, sample: undefined, missing: 0, isClosing: false }
    this.#clients.add(client)
    this.#idle.push(client)
    // An error is followed by `close`.
    socket.on('error', () => {}).on('close', () => this.#replace(client))
    return socket
  }

  /** Like an SDK, the generator reconnects when the server closes a connection. */
  #replace(client: Client<Name>): void {
    if (!this.#clients.delete(client)) return
    client.socket.destroy()
    if (client.sample) this.#end(client.sample, 'connection lost')
    if (this.#idle.includes(client)) this.#idle.splice(this.#idle.indexOf(client), 1)
    if (this.#isRunning) this.#connect().once('connect', () => this.#dispatch())
  }

  #arrive(dueTimes: number[]): void {
    if (this.#load.shedsRequests) this.#endWaiting('unsent')
    for (const due of dueTimes) this.#add(due)
    this.#dispatch()
  }

  #add(due: number): void {
    this.#due.push({ request: this.#load.choose(), due, ms: Number.NaN, error: undefined })
  }

  /** Gives waiting requests to idle connections. The oldest one is used, so that the server closes none as idle. */
  #dispatch(): void {
    if (this.#isRunning && this.#load.rate === undefined) for (const _ of this.#idle) this.#add(now())
    while (this.#idle.length > 0 && this.#sent < this.#due.length) {
      const client = this.#idle.shift()!
      client.sample = this.#due[this.#sent++]!
      client.socket.write(this.#load.encode(client.sample.request), 'latin1')
    }
    if (this.#sent === this.#due.length) this.#due.length = this.#sent = 0
  }

  #endWaiting(error: string): void {
    for (const sample of this.#due.slice(this.#sent)) this.#end(sample, error)
    this.#due.length = this.#sent = 0
  }

  #end(sample: Sample<Name>, error = sample.error): void {
    sample.ms = now() - sample.due
    sample.error = error
    this.#ended.push(sample)
  }

  #receive(client: Client<Name>, length: number): true {
    const { sample } = client
    if (!sample) return true
    if (client.missing === 0) this.#readHead(client, sample, length)
    client.missing -= length
    if (client.missing > 0) return true
    this.#end(sample)
    client.sample = undefined
    if (client.isClosing) this.#replace(client)
    else this.#idle.push(client)
    this.#dispatch()
    return true
  }

  /** On loopback, the head of a response arrives in one piece. */
  #readHead(client: Client<Name>, sample: Sample<Name>, length: number): void {
    const head = this.#buffer.toString('latin1', 0, Math.min(length, 512))
    const bytes = Number(/content-length: (\d+)/i.exec(head)![1])
    client.missing = head.indexOf('\r\n\r\n') + 4 + bytes
    client.isClosing = /connection: close/i.test(head)
    if (!head.startsWith('200', 9)) {
      const response = this.#buffer.toString('latin1', 0, length)
      sample.error = /"__type":"[^"#]*#(\w+)"/.exec(response)?.[1] ?? `status ${response.slice(9, 12)}`
      this.#load.onRefusal?.(response)
    } else if (bytes < (this.#load.leastBytes?.(sample.request) ?? 0)) sample.error = 'items missing'
    else if (head.includes('{"UnprocessedItems":{"')) sample.error = 'items unprocessed'
  }
}
