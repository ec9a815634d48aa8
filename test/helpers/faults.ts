/** Wraps the ports of an in-process node, so that a test can freeze or kill the node. */
import type { Clock } from '../../server/base/clock.ts'
import { Interrupted } from '../../server/engine/replica/errors.ts'
import {
  type LoggedEntry,
  type LogStore,
  LogUnavailable,
  type PartitionLog,
  type Position,
} from '../../server/ports/log/log.ts'
import {
  type Commit,
  type Lease,
  type Metadata,
  type MetadataChange,
  type MetadataEntry,
  MetadataUnavailable,
} from '../../server/ports/metadata/metadata.ts'

/** Gates all input and output of a node. Nothing passes while it is frozen or after it is killed. */
export class ProcessGate {
  #frozen: Promise<void> | undefined
  #thaw = () => {}
  readonly #died: Promise<never>
  #die!: (error: Error) => void
  isDead = false
  /** Whether the node can reach the logs. */
  hasLogs = true

  constructor() {
    this.#died = new Promise((_, reject) => (this.#die = reject))
    this.#died.catch(() => {})
  }

  get isFrozen(): boolean {
    return this.#frozen !== undefined
  }

  freeze(): void {
    this.#frozen = new Promise(resolve => (this.#thaw = resolve))
  }

  thaw(): void {
    this.#frozen = undefined
    this.#thaw()
  }

  kill(): void {
    this.isDead = true
    this.thaw()
    this.#die(new Interrupted('the process has died'))
  }

  /** Passes an outgoing call. */
  async out<T>(call: () => Promise<T>, dead: () => Error): Promise<T> {
    await this.#frozen
    if (this.isDead) throw dead()
    const answer = await call()
    await this.#frozen
    if (this.isDead) throw dead()
    return answer
  }

  /** Passes an incoming call. It rejects with Interrupted if the node is killed meanwhile. */
  in<T>(call: () => T | Promise<T>): Promise<T> {
    const answer = (async () => {
      await this.#frozen
      if (this.isDead) throw new Interrupted('the process is dead')
      return call()
    })()
    answer.catch(() => {})
    return Promise.race([answer, this.#died])
  }

  /** Delivers an event to the node, in order. */
  event(happen: () => void): void {
    if (this.isDead) return
    if (this.#frozen) void this.#frozen.then(() => this.event(happen))
    else happen()
  }
}

/** Timers do not fire while a node is frozen, but its clocks keep running. */
export function gatedClock(clock: Clock, gate: ProcessGate): Clock {
  return {
    now: clock.now,
    monotonic: clock.monotonic,
    after: (ms, task) => clock.after(ms, () => gate.event(task)),
    // Work in a killed node finishes without any effect.
    soon: task => clock.soon(() => (gate.isDead ? task() : gate.event(task))),
  }
}

/** Tells all nodes whether the metadata is reachable. */
export type Reach = { down: boolean }

const away = () => new MetadataUnavailable('the metadata can not be reached')

export class GatedMetadata implements Metadata {
  readonly #shared: Metadata
  readonly #gate: ProcessGate
  readonly #clock: Clock
  readonly #reach: Reach
  readonly #ttl: number

  /** `clock` must keep running during a freeze. `ttl` is the lease duration in milliseconds. */
  constructor(shared: Metadata, gate: ProcessGate, clock: Clock, reach: Reach, ttl: number) {
    this.#shared = shared
    this.#gate = gate
    this.#clock = clock
    this.#reach = reach
    this.#ttl = ttl
  }

  get = (key: string): Promise<MetadataEntry | undefined> => this.#ask(() => this.#shared.get(key))
  list = (prefix: string): Promise<MetadataEntry[]> => this.#ask(() => this.#shared.list(prefix))

  commit({ puts = [], ...rest }: Commit): Promise<boolean> {
    const own = puts.map(put => (put.lease ? { ...put, lease: (put.lease as GatedLease).shared } : put))
    return this.#ask(() => this.#shared.commit({ ...rest, puts: own }))
  }

  watch(prefix: string, listener: (changes: MetadataChange[]) => void): Promise<() => void> {
    return this.#ask(() => this.#shared.watch(prefix, changes => this.#gate.event(() => listener(changes))))
  }

  lease(): Promise<Lease> {
    return this.#ask(async () => {
      const before = this.#clock.monotonic()
      return new GatedLease(await this.#shared.lease(), this.#gate, this.#clock, this.#reach, this.#ttl, before)
    })
  }

  async close(): Promise<void> {}

  #ask<T>(call: () => Promise<T>): Promise<T> {
    return this.#gate.out(() => (this.#reach.down ? Promise.reject(away()) : call()), away)
  }
}

/** The lease is renewed while the node runs and reaches the metadata. Each side expires it by its own clock. */
class GatedLease implements Lease {
  readonly shared: Lease
  readonly #gate: ProcessGate
  readonly #clock: Clock
  readonly #reach: Reach
  readonly #ttl: number
  readonly #lost = new AbortController()
  #renewed: number

  constructor(shared: Lease, gate: ProcessGate, clock: Clock, reach: Reach, ttl: number, before: number) {
    this.shared = shared
    this.#gate = gate
    this.#clock = clock
    this.#reach = reach
    this.#ttl = ttl
    this.#renewed = before
    this.#tick()
  }

  get id(): string {
    return this.shared.id
  }

  get lost(): AbortSignal {
    return this.#lost.signal
  }

  validUntil(): number {
    return this.#lost.signal.aborted ? 0 : this.#renewed + this.#ttl
  }

  async revoke(): Promise<void> {
    this.#lost.abort()
    await this.shared.revoke()
  }

  #tick(): void {
    if ((this.#lost.signal.aborted || this.#gate.isDead) && this.shared.lost.aborted) return
    const now = this.#clock.monotonic()
    const isAlive = !this.#gate.isDead && !this.#gate.isFrozen && !this.#lost.signal.aborted
    if (isAlive && !this.#reach.down && !this.shared.lost.aborted) this.#renewed = now
    // The metadata counts from the receipt of the renewal, which is later.
    else if (now > this.#renewed + this.#ttl + 10 && !this.#reach.down) void this.shared.revoke()
    if (now > this.#renewed + this.#ttl) this.#gate.event(() => this.#lost.abort())
    // The timer keeps the process alive, so it is short even for a long lease.
    this.#clock.after(Math.min(this.#ttl / 5, 100), () => this.#tick())
  }
}

/** The shared logs, as one process reaches them. */
export function gatedLogs(shared: LogStore, gate: ProcessGate): LogStore {
  return {
    isRemote: true,
    open: async (partition, base) => new GatedLog(await shared.open(partition, base), gate),
    drop: partition => shared.drop(partition),
    partitions: () => shared.partitions(),
    size: () => shared.size(),
    close: async () => {},
  }
}

const unreachable = () => new LogUnavailable('the process is dead')
/** A call to an unreachable log fails after this time. */
const PATIENCE_MS = 300

class GatedLog implements PartitionLog {
  readonly depth = 4
  readonly #shared: PartitionLog
  readonly #gate: ProcessGate
  /** The last call failed. */
  #isLost = false

  constructor(shared: PartitionLog, gate: ProcessGate) {
    this.#shared = shared
    this.#gate = gate
  }

  get isSilent(): boolean {
    return this.#isLost && !this.#gate.hasLogs
  }

  end = () => this.#shared.end()
  start = () => this.#shared.start()
  trim = (upTo: Position) => this.#shared.trim(upTo)
  refresh = () => this.#ask(() => this.#shared.refresh())
  resume = (end: Position) => this.#shared.resume(end)

  append(bytes: Uint8Array, expected: Position): Promise<void> {
    return this.#ask(() => this.#shared.append(bytes, expected))
  }

  read(after: Position, maxBytes: number): Promise<LoggedEntry[]> {
    return this.#ask(() => this.#shared.read(after, maxBytes))
  }

  /** New entries are not noticed while the log is unreachable. */
  async wait(after: Position, signal?: AbortSignal): Promise<void> {
    await this.#gate.out(() => this.#shared.wait(after, signal), unreachable)
    while (!this.#gate.hasLogs && !this.#gate.isDead) {
      this.#isLost = true
      await new Promise(resolve => setTimeout(resolve, 10))
      signal?.throwIfAborted()
    }
  }

  async #ask<T>(call: () => Promise<T>): Promise<T> {
    this.#isLost = !this.#gate.hasLogs
    if (!this.#isLost) return this.#gate.out(call, unreachable)
    await new Promise(resolve => setTimeout(resolve, PATIENCE_MS))
    throw unreachable()
  }
}
