/** The threads that run the queries of one priority. They start when they are needed, and end when they are idle. */
import { Thread } from '../../../base/thread.ts'
import { type Queries, queryMethods, type Scan, type ScannedRow } from './query-methods.ts'
import { SLOW_MS } from './slow-reads.ts'

/** A thread takes about 13 MB, so it ends after one to two such periods without a query. */
const IDLE_MS = 30_000

type QueryThread = Thread<ReturnType<typeof queryMethods>>
/** `paths` are the files to which the thread has a connection. */
type Member = { thread: QueryThread; paths: Set<string>; wasUsed: boolean }

export class QueryThreads {
  readonly #max: number
  readonly #idleMs: number
  #members: Member[] = []
  /** This resolves when all threads that were idle have closed their connections and ended. */
  #ending = Promise.resolve()
  #timer: NodeJS.Timeout | undefined
  /** More threads help only if queries wait for a device. */
  #hasWaited = false

  constructor(max: number, idleMs = IDLE_MS) {
    this.#max = max
    this.#idleMs = idleMs
  }

  get size(): number {
    return this.#members.length
  }

  get backlog(): number {
    return this.#members.reduce((sum, { thread }) => sum + thread.backlog, 0)
  }

  /** Returns the time for which the queries have waited for a device. */
  async run(path: string, queries: Queries): Promise<number> {
    const ms = await this.#choose(path).call('run', path, queries)
    this.#hasWaited = ms >= SLOW_MS
    return ms
  }

  scan(path: string, scan: Scan): Promise<ScannedRow[]> {
    return this.#choose(path).call('scan', path, scan)
  }

  /** Closes all connections to a file. */
  async release(path: string): Promise<void> {
    const connected = this.#members.filter(({ paths }) => paths.delete(path))
    await Promise.all([this.#ending, ...connected.map(({ thread }) => thread.call('close', path))])
  }

  async close(): Promise<void> {
    this.#end(() => true)
    await this.#ending
  }

  /** Returns the first idle thread, or else a new one, or else the least busy one. */
  #choose(path: string): QueryThread {
    let chosen = this.#members[0]
    for (const member of this.#members) if (member.thread.backlog < chosen!.thread.backlog) chosen = member
    if (!chosen || (chosen.thread.backlog > 0 && this.#hasWaited && this.size < this.#max)) chosen = this.#add()
    chosen.paths.add(path)
    chosen.wasUsed = true
    return chosen.thread
  }

  #add(): Member {
    const member = { thread: new Thread(queryMethods), paths: new Set<string>(), wasUsed: false }
    this.#members.push(member)
    this.#timer ??= setInterval(() => this.#endIdle(), this.#idleMs).unref()
    return member
  }

  #endIdle(): void {
    this.#end(({ thread, wasUsed }) => !wasUsed && thread.backlog === 0)
    for (const member of this.#members) member.wasUsed = false
  }

  #end(isEnded: (member: Member) => boolean): void {
    const ended = this.#members.filter(isEnded)
    this.#members = this.#members.filter(member => !ended.includes(member))
    this.#ending = Promise.allSettled([this.#ending, ...ended.map(({ thread }) => thread.close())]).then(() => {})
    if (this.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}
