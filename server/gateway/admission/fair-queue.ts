/**
 * Fair queueing between accounts. It holds back the requests that exceed their account's window, and measures the waits
 * that the windows follow. account-queue.ts has the policy.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { type Clock, sleep } from '../../base/clock.ts'
import { RecentKeys } from '../../base/collections/recent-keys.ts'
import { eventLoopOf } from '../../base/load/event-loop-meter.ts'
import type { Leaders, WaitProbe } from '../../cluster/state/leaders.ts'
import { overloaded, Throttled } from '../../data/model/throttling.ts'
import { AccountQueue, type FlowKind, type MeasuredWait, type Ticket } from './account-queue.ts'
import { RECENT_MS } from './recent-work.ts'

/** The interval at which the wait of each busy account is measured. */
const TICK_MS = 20
/** A process counts as contended for this long after it has reported serving a neighbour's table. */
const CONTENDED_MS = 2000
/**
 * A request to a full flow is refused only after this time, so that a client that retries at once is slowed down too.
 */
const REFUSAL_MS = 1000

/** `table` is an ID, `cost` a whole number, and `waitedMs` the time that the request has spent before the pipeline. */
export type QueuedWork = { account: string; table: string; kind: FlowKind; cost: number; waitedMs?: number }

export type FairQueueDeps = {
  clock: Clock
  leaders: Pick<Leaders, 'lastAnswering'>
  /** Whether the table with this ID holds client tokens, which are part of other tables' requests. */
  isHidden(table: string): boolean
  /** With tracing, work that waits keeps its async context, so that its spans belong to its own request. */
  isTraced: boolean
}

type Request = Ticket & { start?(): void; refuse?(): void }

type Account = {
  queue: AccountQueue<Request>
  /**
   * The storage process that answered the account's latest request. Each process is thus probed as often as it is used.
   */
  storage: WaitProbe | undefined
  probing: Set<WaitProbe>
  /** The time until which each process counts as contended. */
  contendedUntil: WeakMap<object, number>
}

export class FairQueue {
  readonly #deps: FairQueueDeps
  readonly #accounts = new Map<string, Account>()
  readonly #busy = new Set<Account>()
  readonly #tables = new RecentKeys()
  readonly #utilization: () => number | undefined
  #waitedMs = 0
  #tidiedAt = 0
  #isScheduled = false

  constructor(deps: FairQueueDeps) {
    this.#deps = deps
    this.#utilization = eventLoopOf(deps.clock).utilization()
  }

  /** Runs `work` in its turn, with its wait. Errors: ThrottlingException, which `refused` gets first; those of `work`. */
  run<T>(queued: QueuedWork, work: (waitMs: number) => Promise<T>, refused?: (error: Error) => void): Promise<T> {
    const { clock, isTraced } = this.#deps
    const { table, kind, cost, waitedMs = 0 } = queued
    const now = clock.monotonic()
    const account = this.#accountOf(queued.account, now)
    const request: Request = { table, kind, cost, since: now, start: undefined, refuse: undefined }
    const verdict = account.queue.arrive(request)
    this.#tables.add(table, now)
    this.#waitedMs = waitedMs
    if (account.queue.isBusy) this.#watch(account)
    if (verdict === 'start') return this.#start(account, request, () => work(0))
    if (verdict === 'refuse') return sleep(clock, REFUSAL_MS).then(() => refusal(refused))
    const later = isTraced ? AsyncLocalStorage.bind(work) : work
    this.#schedule()
    return new Promise<T>(resolve => {
      request.start = () => resolve(this.#start(account, request, () => later(request.since - now)))
      request.refuse = () => resolve(refusal(refused))
    })
  }

  #accountOf(id: string, now: number): Account {
    if (now - this.#tidiedAt > RECENT_MS) {
      this.#tidiedAt = now
      for (const [other, { queue }] of this.#accounts) if (queue.tidy(now)) this.#accounts.delete(other)
    }
    let account = this.#accounts.get(id)
    if (account) return account
    account = { queue: new AccountQueue(), storage: undefined, probing: new Set(), contendedUntil: new WeakMap() }
    this.#accounts.set(id, account)
    return account
  }

  #start<T>(account: Account, request: Request, work: () => Promise<T>): Promise<T> {
    // The request becomes the key of a Map, where it must not keep its answer alive (base/collections/transient-map.ts).
    request.start = request.refuse = undefined
    const finish = (outcome: unknown) => {
      const { clock, leaders } = this.#deps
      account.queue.finish(request, clock.monotonic(), !(outcome instanceof Throttled))
      account.storage = leaders.lastAnswering?.()
      if (account.queue.hasBacklog) this.#schedule()
    }
    const result = attempt(work)
    result.then(finish, finish)
    return result
  }

  /** Waiting requests start after the I/O events that are ready, so that new requests of other accounts come first. */
  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    const { clock } = this.#deps
    clock.soon(() => {
      this.#isScheduled = false
      const now = clock.monotonic()
      for (const { queue } of this.#busy) for (let next = queue.next(now); next; next = queue.next(now)) next.start!()
    })
  }

  #watch(account: Account): void {
    if (this.#busy.size === 0) eventLoopOf(this.#deps.clock).watch(TICK_MS, lateMs => this.#tick(lateMs))
    this.#busy.add(account)
  }

  /** Returns whether any account is still busy. */
  #tick(lateMs: number): boolean {
    const now = this.#deps.clock.monotonic()
    // The lateness counts twice, because a request waits for this event loop when it arrives and again when its answer
    // does.
    const ms = lateMs + Math.max(lateMs, this.#waitedMs)
    const [table, utilization] = [this.#tables.next(now), this.#utilization()]
    this.#waitedMs = 0
    for (const account of this.#busy) {
      for (const request of account.queue.overdue(now)) request.refuse!()
      if (account.queue.isBusy)
        this.#measure(account, { ms, utilization, isContended: this.#isContended(account, this, table) })
      else this.#busy.delete(account)
    }
    this.#schedule()
    return this.#busy.size > 0
  }

  /** A process that is lost, or still silent, gives no measurement. Its requests soon count as stuck. */
  #measure(account: Account, own: MeasuredWait): void {
    const { queue, storage, probing } = account
    const adjust = (...waits: MeasuredWait[]) => queue.adjust(waits, this.#deps.clock.now())
    if (!storage) return void adjust(own)
    if (probing.has(storage)) return
    probing.add(storage)
    void storage.probe().then(answer => {
      probing.delete(storage)
      if (!answer) return adjust(own)
      const { waitMs, table, ...report } = answer
      adjust(own, { ms: waitMs, ...report, isContended: this.#isContended(account, storage, table) })
    })
  }

  /**
   * Tells whether a process also serves a neighbour. Each measurement reports one `table` that the process has recently
   * served, round robin, so successive measurements cover all its tables.
   */
  #isContended({ queue, contendedUntil }: Account, process: object, table: string | undefined): boolean {
    const now = this.#deps.clock.monotonic()
    if (table !== undefined && !this.#deps.isHidden(table) && !queue.isLoading(table, now))
      contendedUntil.set(process, now + CONTENDED_MS)
    return now < (contendedUntil.get(process) ?? 0)
  }
}

async function refusal(refused: ((error: Error) => void) | undefined): Promise<never> {
  const error = overloaded('server-queue')
  refused?.(error)
  throw error
}

function attempt<T>(work: () => Promise<T>): Promise<T> {
  try {
    return work()
  } catch (error) {
    return Promise.reject(error)
  }
}
