/** The client side of a connection. Many calls can be pending, and their answers arrive in any order. */
import type { Socket } from 'node:net'
import type { Clock } from '../../base/clock.ts'
import { TransientMap } from '../../base/collections/transient-map.ts'
import type { Distance } from '../../base/network/network-timeouts.ts'
import type { Tracer } from '../../base/tracer.ts'
import { overloaded } from '../../data/model/throttling.ts'
import { Interrupted, NotLeading } from '../../engine/replica/errors.ts'
import type { ProbeAnswer } from '../state/leaders.ts'
import { RemoteError, readError } from './errors.ts'
import { BrokenFrame, BYE, CALL, ERROR, FrameReader, FrameSplitter, PING, PONG, RESULT } from './frames.ts'
import type { ConnectionLimits } from './limits.ts'
import type { Method } from './method.ts'
import { Outbox } from './outbox.ts'
import { WaitMeter } from './wait-meter.ts'

/** The interval at which time limits are checked. */
const SWEEP_MS = 250
const NUMBERS = 2 ** 32
/** The numbers of the two kinds of pings. */
const [KEEP_ALIVE, PROBE] = [0, 1]

export type ConnectionDeps = Distance & {
  limits: ConnectionLimits
  clock: Clock
  tracer: Tracer
  onAnswer?(from: Connection): void
}

type Call = {
  method: Method<unknown, unknown>
  until: number
  resolve(result: unknown): void
  reject(error: Error): void
}

export class Connection {
  readonly #deps: ConnectionDeps
  readonly #address: string
  readonly #outbox: Outbox
  readonly #splitter: FrameSplitter
  readonly #waits: WaitMeter
  /** The pending calls, oldest first. */
  readonly #calls = new TransientMap<number, Call>()
  #socket: Socket | undefined
  #reset: (() => void) | undefined
  #next = 1
  /** The time at which data last arrived, or at which the current wait began. */
  #lastReceived = 0
  #sweeping = false
  /** Whether the previous check ran late and therefore expired nothing. */
  #skippedCheck = false
  /** The other side is closing. */
  #isServerClosing = false
  /** The server's lease has ended, and it has sent nothing since. */
  #isSuspect = false
  #closed = false

  /** Calls that are made before `open` are queued. */
  constructor(deps: ConnectionDeps, address: string) {
    this.#deps = deps
    this.#address = address
    this.#waits = new WaitMeter(deps.clock, deps)
    this.#outbox = new Outbox(deps.clock, deps.limits.frame)
    this.#splitter = new FrameSplitter(deps.limits.frame)
  }

  /** Tells whether new calls are refused. Earlier calls may still be pending. */
  get closed(): boolean {
    return this.#closed || this.#isServerClosing
  }

  /** The number of calls without an answer. */
  get calls(): number {
    return this.#calls.size
  }

  /** The milliseconds for which the server has been silent while calls wait. */
  get silence(): number {
    return this.#calls.size === 0 ? 0 : this.#deps.clock.monotonic() - this.#lastReceived
  }

  /** `head` holds the bytes that were read with the handshake. `reset` aborts a TCP connection. */
  open(socket: Socket, head: Buffer, reset?: () => void): void {
    if (this.#closed) return void socket.destroy()
    this.#socket = socket
    this.#reset = reset
    this.#lastReceived = this.#deps.clock.monotonic()
    socket.on('data', chunk => this.#receive(chunk))
    socket.once('error', error => this.close(error.message))
    socket.once('close', () => this.close('the connection was closed'))
    this.#outbox.open(socket)
    if (head.length > 0) this.#receive(head)
  }

  /**
   * Errors: those of the server; ThrottlingException; NotLeading if the call was not sent or may be repeated;
   * Interrupted if it may have taken effect.
   */
  ask<A, R>(method: Method<A, R>, partition: string, request: A): Promise<R> {
    const { limits, clock } = this.#deps
    if (this.closed) return Promise.reject(new NotLeading(`there is no connection to ${this.#address}`))
    if (this.#calls.size >= limits.calls || this.#outbox.waiting > limits.unsent)
      return Promise.reject(overloaded('server-connection'))
    const number = this.#number()
    try {
      this.#write(number, method, partition, request)
    } catch (error) {
      return Promise.reject(error)
    }
    const now = clock.monotonic()
    if (this.#calls.size === 0) this.#lastReceived = now
    const answer = new Promise<R>((resolve, reject) => {
      const call = { method, until: now + limits.callMs, resolve, reject } as unknown as Call
      this.#calls.set(number, call)
    })
    this.#sweep()
    return answer
  }

  /** See `WaitProbe`. */
  async probe(): Promise<ProbeAnswer | undefined> {
    return this.closed ? undefined : this.#waits.measure(() => this.#ping(PROBE))
  }

  /** Shortens the wait for a server that has lost its lease, because other nodes are taking over its partitions. */
  suspect(): void {
    this.#isSuspect = true
    if (this.calls > 0) this.#expire(this.#deps.clock.monotonic())
  }

  /** Fails the pending calls. */
  close(reason: string): void {
    if (this.#closed) return
    this.#closed = true
    this.#waits.close()
    // After a normal close, the kernel would go on sending. Failed writes could then take effect much later.
    if (this.#calls.size > 0 && this.#socket?.writable) this.#reset?.()
    this.#socket?.destroy()
    const calls = [...this.#calls.values()]
    this.#calls.clear()
    for (const { method, reject } of calls) reject(this.#lost(method, reason))
  }

  #number(): number {
    do this.#next = (this.#next + 1) % NUMBERS
    while (this.#calls.has(this.#next))
    return this.#next
  }

  #write<A, R>(number: number, method: Method<A, R>, partition: string, request: A): void {
    const { frames } = this.#outbox
    frames.begin(number, CALL)
    try {
      frames.text(method.name)
      frames.text(partition)
      frames.text(this.#deps.tracer.current()?.parent() ?? '')
      method.ask.write(frames, request)
      frames.finish()
    } catch (error) {
      frames.drop()
      throw error
    }
    this.#outbox.schedule()
  }

  #receive(chunk: Buffer): void {
    this.#isSuspect = false
    this.#lastReceived = this.#deps.clock.monotonic()
    try {
      this.#splitter.push(chunk, frame => this.#frame(new FrameReader(frame)))
    } catch (error) {
      this.close(`protocol error from ${this.#address}: ${(error as Error).message}`)
    }
  }

  #frame(fields: FrameReader): void {
    const number = fields.u32()
    const kind = fields.u8()
    if (kind === PONG) {
      if (number === PROBE) this.#waits.answered(fields.json())
      return
    }
    if (kind === BYE) {
      this.#isServerClosing = true
      this.#closeIfDone()
      return
    }
    if (kind !== RESULT && kind !== ERROR) throw new BrokenFrame(`a frame of kind ${kind}`)
    const call = this.#calls.get(number)
    // The call has timed out.
    if (!call) return
    this.#calls.delete(number)
    this.#deps.onAnswer?.(this)
    try {
      if (kind === RESULT) call.resolve(call.method.answer.read(fields))
      else call.reject(readError(fields))
    } catch (error) {
      call.reject(new RemoteError(`an answer to ${call.method.name} can't be read: ${(error as Error).message}`))
    }
    this.#closeIfDone()
  }

  #closeIfDone(): void {
    if (this.#isServerClosing && this.#calls.size === 0) this.close('the other side is closing')
  }

  /** Checks the time limits for as long as calls are pending. */
  #sweep(): void {
    if (this.#sweeping) return
    this.#sweeping = true
    const { clock } = this.#deps
    const due = clock.monotonic() + SWEEP_MS
    clock.after(SWEEP_MS, () => {
      this.#sweeping = false
      if (this.#calls.size === 0 || this.#closed) return
      const now = clock.monotonic()
      const wasAsleep = now - due > SWEEP_MS
      // After a pause of this process, answers may be waiting in the socket. They get one interval to be read.
      if (wasAsleep && !this.#skippedCheck) this.#lastReceived = now
      else this.#expire(now)
      this.#skippedCheck = wasAsleep
      if (!this.#closed) this.#sweep()
    })
  }

  /** Fails overdue calls, and pings or disconnects a silent server. */
  #expire(now: number): void {
    const { quietMs, deadMs } = this.#deps.limits
    for (const [number, call] of this.#calls) {
      if (call.until > now) break
      this.#calls.delete(number)
      call.reject(this.#lost(call.method, 'it took too long'))
    }
    this.#closeIfDone()
    const silence = now - this.#lastReceived
    if (silence > (this.#isSuspect ? quietMs : deadMs)) this.close('it does not answer')
    else if (silence > quietMs || this.#isSuspect) this.#ping(KEEP_ALIVE)
  }

  #ping(number: number): void {
    this.#outbox.frames.begin(number, PING)
    this.#outbox.frames.finish()
    this.#outbox.schedule()
  }

  /** A call that was not sent, or that is safe to repeat, counts as not made. */
  #lost({ name, repeatable }: Method<unknown, unknown>, reason: string): Error {
    const message = `${name} at ${this.#address} has no answer: ${reason}`
    return repeatable || !this.#socket ? new NotLeading(message) : new Interrupted(message)
  }
}
