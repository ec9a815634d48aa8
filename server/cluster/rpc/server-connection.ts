/** The server side of a connection. */
import type { Socket } from 'node:net'
import type { Clock } from '../../base/clock.ts'
import { eventLoopOf } from '../../base/load/event-loop-meter.ts'
import type { Logger } from '../../base/logger.ts'
import type { Tracer } from '../../base/tracer.ts'
import { overloaded } from '../../data/model/throttling.ts'
import { Interrupted, NotLeading } from '../../engine/replica/errors.ts'
import { randomlyNumbered } from './chunked-responses.ts'
import { isAnswer, RemoteError, writeError } from './errors.ts'
import {
  BrokenFrame,
  BYE,
  CALL,
  ERROR,
  FrameReader,
  FrameSplitter,
  type FrameWriter,
  PING,
  PONG,
  RESULT,
} from './frames.ts'
import type { ConnectionLimits } from './limits.ts'
import type { Answering } from './method.ts'
import { type AnyMethod, METHODS, OF_CLIENTS, QUEUED } from './methods.ts'
import type { Permit } from './older-callers.ts'
import { Outbox } from './outbox.ts'

export type ServerConnectionDeps = Answering & {
  limits: ConnectionLimits
  clock: Clock
  tracer: Tracer
  logger: Logger
  /** It counts a call and chooses its method, which may relay it to another process of the node. */
  router?: { methodFor(name: string, partition: string): AnyMethod | undefined }
}

const NO_PERMIT = 'the node does not answer this earlier version, which must be upgraded'

/** Answers the calls on a pipe between a parent process and its child, which needs no handshake. */
export function servePipe(deps: Omit<ServerConnectionDeps, 'sendings'>, pipe: Socket): ServerConnection {
  return new ServerConnection({ ...deps, sendings: randomlyNumbered(deps.clock) }, pipe, Buffer.alloc(0))
}

export class ServerConnection {
  readonly #deps: ServerConnectionDeps
  readonly #socket: Socket
  readonly #permit: Permit | undefined
  readonly #outbox: Outbox
  readonly #splitter: FrameSplitter
  readonly #utilization: () => number | undefined
  #running = 0
  #closing = false
  /** A ping waits behind this partition's calls, so that it measures their wait. */
  #lastQueued: string | undefined

  /** `head` holds the bytes that were read with the handshake. */
  constructor(deps: ServerConnectionDeps, socket: Socket, head: Buffer, permit?: Permit) {
    this.#deps = deps
    this.#permit = permit
    this.#socket = socket
    this.#outbox = new Outbox(deps.clock, deps.limits.frame)
    this.#splitter = new FrameSplitter(deps.limits.frame)
    this.#utilization = eventLoopOf(deps.clock).utilization()
    this.#outbox.open(socket)
    socket.on('data', chunk => this.#receive(chunk))
    // An HTTP server's sockets would stay half open.
    socket.once('end', () => socket.end())
    socket.once('close', () => permit?.release())
    if (head.length > 0) this.#receive(head)
  }

  /** Answers the pending calls and refuses new ones. Resolves when the client has disconnected. */
  async close(): Promise<void> {
    this.#closing = true
    this.#send(0, BYE, () => {})
    if (!this.#socket.closed) await new Promise(resolve => this.#socket.once('close', resolve))
  }

  #receive(chunk: Buffer): void {
    try {
      this.#splitter.push(chunk, frame => this.#frame(new FrameReader(frame)))
      if (this.#outbox.waiting > 2 * this.#deps.limits.unsent)
        throw new BrokenFrame('the client does not read its answers')
    } catch (error) {
      this.#deps.logger.warn(
        { err: error, peer: this.#socket.remoteAddress },
        'closing a connection after a protocol error',
      )
      this.#socket.destroy()
    }
  }

  #frame(fields: FrameReader): void {
    const call = fields.u32()
    const kind = fields.u8()
    if (kind === CALL) this.#call(call, fields)
    else if (kind === PING) this.#inTurn(this.#lastQueued, () => this.#pong(call))
    else throw new BrokenFrame(`a frame of kind ${kind}`)
  }

  #pong(call: number): void {
    const { node } = this.#deps
    const report = { table: node.servedTables?.next(), utilization: this.#utilization(), ...node.ioWaits?.() }
    this.#send(call, PONG, out => out.json(report))
  }

  #call(call: number, fields: FrameReader): void {
    let partition = ''
    try {
      const name = fields.text()
      partition = fields.text()
      const trace = fields.text()
      const method = this.#deps.router?.methodFor(name, partition) ?? METHODS.get(name)
      if (!method) throw new RemoteError(`this version of Tavola knows no ${name}`)
      const request = this.#request(method, fields)
      if (OF_CLIENTS.has(name)) this.#deps.node.servedTables?.note(partition)
      if (!QUEUED.has(name)) return void this.#start(call, partition, method, trace, request)
      this.#lastQueued = partition
      this.#inTurn(partition, () => this.#start(call, partition, method, trace, request))
    } catch (error) {
      this.#fail(call, partition, error)
    }
  }

  /** A caller that has reset the connection has given its calls up, so they must not take effect later. */
  #inTurn(partition: string | undefined, start: () => void): void {
    const { servedTables } = this.#deps.node
    if (partition === undefined || !servedTables) return void start()
    this.#running += 1
    servedTables.inTurn(partition, () => {
      this.#running -= 1
      if (!this.#socket.destroyed) start()
    })
  }

  #start(call: number, partition: string, method: AnyMethod, trace: string, request: unknown): void {
    try {
      const answer = this.#ask(method, partition, trace, request)
      if (answer instanceof Promise) this.#answerLater(call, partition, method, answer)
      else this.#answer(call, partition, method, answer)
    } catch (error) {
      this.#fail(call, partition, error)
    }
  }

  #request(method: AnyMethod, fields: FrameReader): unknown {
    const { limits } = this.#deps
    if (this.#closing) throw new NotLeading('the node is closing')
    if (this.#permit?.isValid() === false) throw new NotLeading(NO_PERMIT)
    if (this.#running >= limits.calls || this.#outbox.waiting > limits.unsent) throw overloaded('storage-connection')
    return method.ask.read(fields)
  }

  #ask(method: AnyMethod, partition: string, trace: string, request: unknown): unknown {
    const { node, tracer } = this.#deps
    const ask = () => method.call(this.#deps, partition, request)
    const asked = trace === '' ? ask : () => tracer.join(trace, method.name, ask)
    // During a leadership transfer to this node, no other node can answer, so the call waits here.
    const arrival = method.isLeaders ? node.arrival(partition) : undefined
    return arrival ? arrival.then(asked) : asked()
  }

  #answerLater(call: number, partition: string, method: AnyMethod, answer: Promise<unknown>): void {
    this.#running += 1
    answer
      .then(
        result => this.#answer(call, partition, method, result),
        error => this.#fail(call, partition, error),
      )
      .finally(() => (this.#running -= 1))
  }

  #answer(call: number, partition: string, method: AnyMethod, result: unknown): void {
    try {
      // This process may have been paused since the call came, so the result may follow a new rule (INV-V5).
      if (this.#permit?.isValid() === false) throw new Interrupted(NO_PERMIT)
      this.#send(call, RESULT, out => method.answer.write(out, result))
    } catch (error) {
      this.#fail(call, partition, error)
    }
  }

  #fail(call: number, partition: string, error: unknown): void {
    const isElsewhere = error instanceof NotLeading
    const successor = isElsewhere ? this.#deps.node.successor(partition) : undefined
    // During a transfer away from this node, the refusal waits until it can name the new leader.
    if (successor) void successor.then(leader => this.#refuse(call, new NotLeading(String(error), leader)))
    else this.#refuse(call, error)
  }

  #refuse(call: number, error: unknown): void {
    if (!isAnswer(error)) this.#deps.logger.error({ err: error }, 'a call from another process failed')
    this.#send(call, ERROR, out => writeError(out, error))
  }

  #send(call: number, kind: number, write: (out: FrameWriter) => void): void {
    const { frames } = this.#outbox
    frames.begin(call, kind)
    try {
      write(frames)
      frames.finish()
    } catch (error) {
      frames.drop()
      throw error
    }
    this.#outbox.schedule()
  }
}
