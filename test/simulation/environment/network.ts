/** Simulates TCP. Data arrives in order unless the connection breaks. While a link is cut, data is delayed. */
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import type { Random } from '../../../scripts/harness/random.ts'
import type { Process } from './process.ts'
import { TURN_MS, type VirtualTime } from './time.ts'

export type Pace = {
  /** The maximum delay of most messages, in milliseconds. */
  usual: number
  /** The share of slow messages, and their maximum delay. */
  slow: number
  slowMs: number
}

type Accept = (socket: Socket) => void
/** Answers a caller's handshake with the function that takes its socket, or with undefined for a refusal. */
type Handshake = (from: Process, answer: (accept: Accept | undefined) => void) => void
type Listener = { process: Process; handshake: Handshake }

export class Network {
  readonly time: VirtualTime
  pace: Pace
  readonly #choices: Random
  readonly #listeners = new Map<string, Listener>()
  /** The time at which each link was cut. */
  readonly #cuts = new Map<string, number>()
  /** The extra delay of each link, in milliseconds. */
  readonly #slowed = new Map<string, number>()
  readonly #links = new Set<Link>()
  #held: { a: string; b: string; deliver: () => void }[] = []

  constructor(time: VirtualTime, choices: Random, pace: Pace) {
    this.time = time
    this.#choices = choices
    this.pace = pace
  }

  /** Draws the delay of the next message. */
  delay(from = '', to = ''): number {
    const { usual, slow, slowMs } = this.pace
    const isSlow = this.#choices.chance(slow)
    const more = this.#slowed.size > 0 ? (this.#slowed.get(wayOf(from, to)) ?? 0) : 0
    return 0.05 + more + this.#choices.next() * (isSlow ? slowMs : usual)
  }

  listen(address: string, process: Process, handshake: Handshake): void {
    this.#listeners.set(address, { process, handshake })
  }

  unlisten(address: string, process: Process): void {
    if (this.#listeners.get(address)?.process === process) this.#listeners.delete(address)
  }

  /** Calls `connected` or `refused`, or neither while the link is cut or the peer is silent. */
  dial(from: Process, address: string, connected: (socket: Socket) => void, refused: (error: Error) => void): void {
    const host = address.split('//')[1]!
    this.deliver(from.name, host, this.delay(), () => {
      const listener = this.#listeners.get(address)
      const there = listener?.process
      if (there?.isFrozen && !there.isDead) return
      const back = (task: () => void) => this.deliver(host, from.name, this.delay(), () => from.event(task))
      if (!listener || !there || there.isDead) return back(() => refused(new Error(`${address} refuses connections`)))
      listener.handshake(from, accept => {
        if (!accept) return back(() => refused(new Error(`${address} refuses this version`)))
        const link = new Link(this, from, there)
        this.#links.add(link)
        accept(link.far as unknown as Socket)
        back(() => {
          if (link.isBroken) return
          connected(link.near as unknown as Socket)
          for (const bytes of link.near.unread.splice(0)) link.near.receive(bytes)
        })
      })
    })
  }

  /** Calls `task` after `ms`, or when the link is restored. */
  deliver(from: string, to: string, ms: number, task: () => void): void {
    this.time.after(ms, () => {
      if (this.isCut(from, to)) this.#held.push({ a: from, b: to, deliver: task })
      else task()
    })
  }

  cut(a: string, b: string): void {
    if (!this.isCut(a, b)) this.#cuts.set(wayOf(a, b), this.time.now)
  }

  /** Restores a link. */
  join(a: string, b: string): void {
    this.#cuts.delete(wayOf(a, b))
    this.#deliverHeld()
  }

  /** Adds a delay to a link. */
  slow(a: string, b: string, ms: number): void {
    if (ms > 0) this.#slowed.set(wayOf(a, b), ms)
    else this.#slowed.delete(wayOf(a, b))
  }

  heal(): void {
    this.#cuts.clear()
    this.#deliverHeld()
  }

  #deliverHeld(): void {
    const held = this.#held
    this.#held = held.filter(({ a, b }) => this.isCut(a, b))
    for (const { a, b, deliver } of held) if (!this.isCut(a, b)) this.time.after(this.delay(), deliver)
  }

  isCut(a: string, b: string): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(wayOf(a, b))
  }

  /** Returns how long the link has been cut. */
  cutMs(a: string, b: string): number {
    return this.time.now - (this.#cuts.get(wayOf(a, b)) ?? this.time.now)
  }

  /** Tells whether any link of the process is cut. */
  isCutOff(name: string): boolean {
    return this.#cuts.keys().some(way => way.split(' ').includes(name))
  }

  /** Breaks the connections between two processes, or all of one. With `tells`, the surviving ends are notified. */
  reset(a: string, b?: string, tells = true): void {
    for (const link of [...this.#links]) {
      const ends = [link.nearProcess.name, link.farProcess.name]
      if (ends.includes(a) && (b === undefined || ends.includes(b))) link.break(tells)
    }
  }

  forget(link: Link): void {
    this.#links.delete(link)
  }
}

function wayOf(a: string, b: string): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`
}

/** A connection. */
class Link {
  readonly nearProcess: Process
  readonly farProcess: Process
  readonly near: End
  readonly far: End
  isBroken = false
  readonly #network: Network

  constructor(network: Network, near: Process, far: Process) {
    this.#network = network
    this.nearProcess = near
    this.farProcess = far
    this.near = new End(this, near)
    this.far = new End(this, far)
  }

  send(from: End, bytes: Buffer): void {
    const to = from === this.near ? this.far : this.near
    const { time } = this.#network
    const due = Math.max(to.due, time.now + this.#network.delay(from.process.name, to.process.name))
    to.due = due + TURN_MS
    this.#network.deliver(from.process.name, to.process.name, due - time.now, () => {
      if (this.isBroken || to.isClosed) return
      to.process.event(() => to.receive(bytes))
    })
  }

  /** Notifies the other end of a close, after the data that was sent before it. */
  closed(by: End): void {
    const other = by === this.near ? this.far : this.near
    const { time } = this.#network
    const due = Math.max(other.due, time.now + this.#network.delay())
    this.#network.forget(this)
    this.#network.deliver(by.process.name, other.process.name, due - time.now, () =>
      other.process.event(() => other.close()),
    )
    by.process.clock.soon(() => by.emit('close'))
  }

  break(tells: boolean): void {
    if (this.isBroken) return
    this.isBroken = true
    this.#network.forget(this)
    if (!tells) return
    for (const end of [this.near, this.far])
      this.#network.deliver(this.near.process.name, this.far.process.name, this.#network.delay(), () =>
        end.process.event(() => end.close()),
      )
  }
}

/** The subset of a socket that RPC connections use. */
class End extends EventEmitter {
  readonly process: Process
  readonly writableLength = 0
  readonly remoteAddress = 'simulated'
  isClosed = false
  /** The arrival time of the last message to this end. */
  due = 0
  /** The data that has arrived before anybody reads it. */
  readonly unread: Buffer[] = []
  readonly #link: Link

  constructor(link: Link, process: Process) {
    super()
    this.#link = link
    this.process = process
  }

  receive(bytes: Buffer): void {
    if (!this.isClosed && !this.emit('data', bytes)) this.unread.push(bytes)
  }

  /** Like the kernel, it copies the bytes. The caller reuses its buffer. */
  write(bytes: Buffer): void {
    if (!this.isClosed && !this.#link.isBroken) this.#link.send(this, Buffer.from(bytes))
  }

  end(): void {
    this.destroy()
  }

  destroy(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.#link.closed(this)
  }

  /** Closes this end because the peer or the link is gone. */
  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.emit('close')
  }
}
