/** The simulated logs: their true state, and each process's view of it. */

import {
  type LoggedEntry,
  LogLost,
  type LogStore,
  LogUnavailable,
  type PartitionLog,
  type Position,
  PositionConflict,
} from '../../../server/ports/log/log.ts'
import { BareLog } from '../../helpers/bare-log.ts'
import { asked, type Line } from './link.ts'

/** The timeout of a call. */
const PATIENCE_MS = 8000
/** Followers poll an unreachable log at this interval. */
const LOOK_MS = 1000
const NOWHERE = -1
const NOWHERE_MARK = 'nowhere'

/** The true state of one partition's log. */
export class TrueLog {
  first: Position
  readonly entries: Uint8Array[] = []
  /** Identifies the last append, so that a repetition is recognized and a conflicting append is refused. */
  mark = ''
  readonly views = new Set<SimLog>()

  constructor(base: Position) {
    this.first = base + 1
  }

  get end(): Position {
    return this.first + this.entries.length - 1
  }

  trim(upTo: Position): void {
    const count = Math.min(upTo, this.end) - this.first + 1
    if (count <= 0) return
    this.entries.splice(0, count)
    this.first += count
  }

  /** Drops the entries after `end`, in violation of the log's contract. */
  lose(end: Position): void {
    this.entries.length = Math.max(0, Math.min(this.entries.length, end - this.first + 1))
    this.mark = `lost ${this.end}`
  }
}

/** The ways in which an append can fail. */
export type LogTrouble = 'fails' | 'takes, and seems to fail'

/** Returns true to hold an append until `go` is called. */
export type Detour = (append: { from: string; partition: string; go: () => void }) => boolean

export class LogGround {
  readonly logs = new Map<string, TrueLog>()
  /** Decides whether an append fails. */
  trouble: (partition: string) => LogTrouble | undefined = () => undefined
  readonly detours = new Set<Detour>()
  readonly lost = new Set<string>()
  /** Whether the metadata does not know that a log was made. The real adapters then create it again. */
  isForgotten: (name: string) => boolean = () => false
  #marks = 0

  newMark(): string {
    return `mark ${++this.#marks}`
  }

  /** Destroys logs without telling their readers. */
  lose(names: string[]): void {
    for (const name of names) {
      this.logs.delete(name)
      this.lost.add(name)
    }
  }

  /** Errors: LogLost. */
  require(name: string): void {
    if (this.lost.has(name)) throw new LogLost(`the log ${name} is gone`)
  }

  drop(partition: string): void {
    const log = this.logs.get(partition)
    this.logs.delete(partition)
    for (const view of log?.views ?? []) view.finish('the partition was dropped')
  }
}

/** The logs as one process sees them. */
/** The client of NATS notices a dead connection after this time. */
const PINGS_MS = 3000

export class SimLogs implements LogStore {
  readonly isRemote = true
  readonly #ground: LogGround
  readonly #line: Line
  readonly #depth: number
  readonly #views = new Map<string, SimLog>()
  readonly #before: string[]

  constructor(ground: LogGround, line: Line, depth = 1) {
    this.#ground = ground
    this.#line = line
    this.#depth = depth
    this.#before = [...ground.logs.keys()]
  }

  get disconnectedMs(): number {
    return Math.max(0, (this.#line.cutMs?.() ?? 0) - PINGS_MS)
  }

  async open(partition: string, base: Position): Promise<PartitionLog> {
    const view = this.#views.get(partition) ?? (await this.#make(partition, base))
    await view.refresh()
    return view
  }

  async #make(partition: string, base: Position): Promise<SimLog> {
    const log = await asked(
      this.#line,
      PATIENCE_MS,
      () => {
        if (this.#ground.isForgotten(partition)) this.#ground.lost.delete(partition)
        this.#ground.require(partition)
        const log = this.#ground.logs.get(partition) ?? new TrueLog(base)
        this.#ground.logs.set(partition, log)
        return log
      },
      away,
    )
    const made = this.#views.get(partition) ?? new SimLog(partition, log, this.#ground, this.#line, this.#depth)
    this.#views.set(partition, made)
    return made
  }

  async release(partition: string): Promise<void> {
    this.#views.get(partition)?.finish('the replica has left this process')
    if (this.#views.delete(partition) && !this.#before.includes(partition)) this.#before.push(partition)
  }

  async drop(partition: string): Promise<void> {
    this.#views.get(partition)?.finish('the partition was dropped')
    this.#views.delete(partition)
    const place = this.#before.indexOf(partition)
    if (place >= 0) this.#before.splice(place, 1)
    await asked(this.#line, PATIENCE_MS, () => this.#ground.drop(partition), away)
  }

  partitions(): string[] {
    return [...new Set([...this.#before, ...this.#views.keys()])]
  }

  size(): number {
    let sum = 0
    for (const { known } of this.#views.values()) sum += known.sizes.total
    return sum
  }

  async close(): Promise<void> {
    for (const view of this.#views.values()) view.finish('the log is closed')
  }
}

/** The position before an append, the mark that it expects there, and its own mark. */
type Place = { before: Position; expected: string; mark: string }
type Append = { position: Position; bytes: Uint8Array; resolve: () => void; reject: (error: Error) => void }

/** Like the etcd adapter, this sends all waiting entries in one append, guarded by the previous append's mark. */
export class SimLog implements PartitionLog {
  readonly depth: number
  readonly known: BareLog
  readonly #partition: string
  readonly #log: TrueLog
  readonly #ground: LogGround
  readonly #line: Line
  #mark = ''
  #tail: Position = NOWHERE
  #queue: Append[] = []
  #busy = false

  constructor(partition: string, log: TrueLog, ground: LogGround, line: Line, depth: number) {
    this.depth = depth
    this.#partition = partition
    this.#log = log
    this.#ground = ground
    this.#line = line
    this.known = new BareLog(upTo => this.#purge(upTo))
    log.views.add(this)
  }

  get isSilent(): boolean {
    return this.known.isSilent
  }

  get isMissing(): boolean {
    return this.known.isMissing
  }

  get isTrimming(): boolean {
    return this.known.isTrimming
  }

  end = () => this.known.end()
  start = () => this.known.start()
  trim = (upTo: Position) => this.known.trim(upTo)

  append(bytes: Uint8Array, expected: Position): Promise<void> {
    if (this.known.over) return Promise.reject(this.known.over)
    if (expected !== this.#tail) return Promise.reject(this.#conflict(expected))
    this.#tail += 1
    return new Promise((resolve, reject) => {
      this.#queue.push({ position: this.#tail, bytes, resolve, reject })
      if (!this.#busy) void this.#drain()
    })
  }

  async read(after: Position, maxBytes: number): Promise<LoggedEntry[]> {
    const first = Math.max(after + 1, this.known.start())
    if (first > this.known.end()) return []
    const found = await this.#ask(() => this.#entries(first, maxBytes))
    for (const { position, bytes } of found) this.known.appended(position, bytes.length)
    if (found.length === 0) throw new LogUnavailable(`entry ${first} of partition ${this.#partition} is not there`)
    return found
  }

  async refresh(): Promise<void> {
    if (this.known.over) throw this.known.over
    const ask = () => this.#ask(({ mark, end, first }) => ({ mark, end, first }))
    const { mark, end } = await this.known.find(ask).catch(error => {
      // After a pause of its process, a follower asks for the end while it waits.
      this.#pollForWaiters()
      throw error
    })
    if (this.#busy) return
    this.#mark = mark
    this.#tail = end
  }

  resume(end: Position): boolean {
    if (this.known.over || this.#busy || this.known.end() > end) return false
    this.known.reaches(end)
    // If the log ends elsewhere, the next append is refused.
    this.#mark = this.#log.end === end ? this.#log.mark : NOWHERE_MARK
    this.#tail = end
    return true
  }

  wait(after: Position, signal?: AbortSignal): Promise<void> {
    if (this.isSilent) this.#lookAgain()
    return this.known.waiters.wait(after, this.known.end(), signal)
  }

  /** The real adapters poll every silent log that has waiters. */
  #pollForWaiters(): void {
    if (this.isSilent && this.known.waiters.size > 0) this.#lookAgain()
  }

  #lookAgain(): void {
    const look = () => this.known.find(() => this.#ask(({ end, first }) => ({ end, first })))
    this.#line.timer.after(LOOK_MS, () =>
      this.#line.arrive(() => {
        if (this.isSilent && !this.known.over) look().catch(() => this.#lookAgain())
      }),
    )
  }

  async #purge(upTo: Position): Promise<void> {
    while (!this.known.over && !this.#ground.lost.has(this.#partition) && !(await this.#isPurged(upTo)));
  }

  #isPurged(upTo: Position): Promise<boolean> {
    return this.#ask(log => log.trim(upTo)).then(
      () => true,
      () => false,
    )
  }

  finish(reason: string): void {
    this.#log.views.delete(this)
    this.known.finish(reason)
  }

  async #drain(): Promise<void> {
    this.#busy = true
    while (this.#queue.length > 0) {
      const group = this.#queue.splice(0)
      try {
        await this.#commit(group)
        for (const { position, bytes, resolve } of group) {
          this.known.appended(position, bytes.length)
          resolve()
        }
      } catch (error) {
        this.#tail = NOWHERE
        this.known.isSilent ||= error instanceof LogUnavailable
        // A former leader may already be waiting as a follower.
        this.#pollForWaiters()
        for (const { reject } of [...group, ...this.#queue.splice(0)]) reject(error as Error)
      }
    }
    this.#busy = false
  }

  async #commit(group: Append[]): Promise<void> {
    const [expected, mark] = [this.#mark, this.#ground.newMark()]
    const before = group[0]!.position - 1
    await this.#ask(log => this.#put(log, group, { before, expected, mark }), this.#detour)
    this.#mark = mark
  }

  #put(log: TrueLog, group: Append[], { before, expected, mark }: Place): void {
    if (this.#ground.logs.get(this.#partition) !== log) throw new LogUnavailable('the partition was dropped')
    if (log.mark !== expected || log.end !== before) throw this.#conflict(before)
    const trouble = this.#ground.trouble(this.#partition)
    if (trouble === 'fails') throw away()
    for (const { bytes } of group) log.entries.push(bytes.slice())
    log.mark = mark
    this.#tell(log)
    if (trouble) throw away()
  }

  readonly #detour = (go: () => void): boolean => {
    const append = { from: this.#line.from, partition: this.#partition, go }
    return [...this.#ground.detours].some(detour => detour(append))
  }

  /** Notifies followers after a delay. */
  #tell(log: TrueLog): void {
    const { end } = log
    for (const view of log.views) if (view !== this) view.#hear(end)
  }

  #hear(end: Position): void {
    const delay = this.#line.delay()
    this.#line.timer.after(delay ?? 500, () => {
      if (delay === undefined) this.#hear(end)
      else this.#line.arrive(() => this.known.reaches(end))
    })
  }

  #entries(first: Position, maxBytes: number): LoggedEntry[] {
    const log = this.#log
    const found: LoggedEntry[] = []
    for (let position = Math.max(first, log.first), bytes = 0; position <= log.end && bytes < maxBytes; position++) {
      const entry = log.entries[position - log.first]!
      // Real clients do not always return a Buffer.
      found.push({ position, bytes: new Uint8Array(entry) })
      bytes += entry.length
    }
    return found
  }

  #ask<T>(ask: (log: TrueLog) => T, detour?: (go: () => void) => boolean): Promise<T> {
    const answer = () => {
      this.#ground.require(this.#partition)
      return ask(this.#log)
    }
    return asked(this.#line, PATIENCE_MS, answer, away, detour)
  }

  #conflict(expected: Position): PositionConflict {
    return new PositionConflict(`partition ${this.#partition}: expected ${expected}, the log does not end there`)
  }
}

function away(): LogUnavailable {
  return new LogUnavailable('the log can not be reached')
}
