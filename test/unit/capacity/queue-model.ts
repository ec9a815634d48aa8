/** A seeded model of API servers with real fair queues, in front of one storage process that serves in order of arrival. */
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { type Clock, sleep } from '../../../server/base/clock.ts'
import { RecentKeys } from '../../../server/base/recent-keys.ts'
import { StandingWait } from '../../../server/base/standing-wait.ts'
import { WaitMeter } from '../../../server/cluster/rpc/wait-meter.ts'
import { FairQueue, type QueuedWork } from '../../../server/gateway/admission/fair-queue.ts'
import { TURN_MS, VirtualTime } from '../../simulation/environment/time.ts'

/** Clients send their next request `pauseMs` after an answer. A share of `stuck` waits in vain for a leader. */
export type Load = Partial<QueuedWork> & { clients: number; server?: number; pauseMs?: number; stuck?: number }

/** `share` is the part of the storage process's time. `waits` are sorted, and exclude the network. */
export type Outcome = { share: number; waits: number[]; refused: number }

/** A ping does not pass the queue of a disk or a log. */
type QueueAt = 'thread' | 'diskMs' | 'logMs'

const WARM_UP_MS = 4000
const MEASURED_MS = 3000

export class QueueModel {
  readonly #time = new VirtualTime()
  readonly #random: Random
  readonly #clock: Clock = {
    now: () => this.#time.now,
    monotonic: () => this.#time.now,
    after: (ms, task) => this.#time.after(ms, task),
    soon: task => void this.#time.after(TURN_MS, task),
  }
  readonly #tables = new RecentKeys()
  readonly #unitMs: number
  readonly #roundTripMs: number
  readonly #queueAt: QueueAt
  readonly #ioWait = new StandingWait()
  #busyUntil = 0

  /** The seed chooses the speed of the machine and the distance. */
  constructor(seed: number, queueAt: QueueAt = 'thread') {
    this.#queueAt = queueAt
    this.#ioWait.note(0, 1)
    this.#random = randomOf(seed, 0)
    this.#unitMs = [0.06, 0.25][seed % 2]!
    this.#roundTripMs = [0.2, 2, 30][seed % 3]!
  }

  /** Virtual time must be run from a task of the event loop. */
  run<Loads extends Load[]>(...loads: Loads): Promise<{ [N in keyof Loads]: Outcome }> {
    return new Promise(resolve => setImmediate(() => resolve(this.#run(loads) as never)))
  }

  #run(loads: Load[]): Outcome[] {
    const servers = [this.#server(), this.#server()]
    const outcomes = loads.map(load => {
      const outcome: Outcome = { share: 0, waits: [], refused: 0 }
      for (let i = 0; i < load.clients; i++) void this.#client(servers[load.server ?? 0]!, load, outcome)
      return outcome
    })
    this.#time.run(() => false, WARM_UP_MS + MEASURED_MS)
    for (const { waits } of outcomes) waits.sort((a, b) => a - b)
    return outcomes
  }

  #server(): FairQueue {
    const meter = new WaitMeter(this.#clock)
    const ping = async () => {
      await (this.#queueAt === 'thread' ? this.#call(0) : sleep(this.#clock, this.#roundTripMs))
      const { now } = this.#time
      meter.answered({ table: this.#tables.next(now), [this.#queueAt]: this.#ioWait.msAt(now) })
    }
    const storage = { probe: () => meter.measure(ping) }
    void storage.probe()
    const leaders = { lastAnswering: () => storage }
    return new FairQueue({ clock: this.#clock, leaders, isHidden: () => false, isTraced: false })
  }

  async #client(queue: FairQueue, load: Load, outcome: Outcome): Promise<never> {
    const { account = 'loud', table = account, kind = 'write', cost = 7, pauseMs, stuck = 0 } = load
    const work = async () => {
      if (this.#random.chance(stuck)) return sleep(this.#clock, 5000)
      this.#tables.add(table, this.#time.now)
      await this.#call(cost)
      if (this.#time.now > WARM_UP_MS) outcome.share += (cost * this.#unitMs) / MEASURED_MS
    }
    while (true) {
      const sentAt = this.#time.now
      await queue.run({ account, table, kind, cost }, work).catch(() => outcome.refused++)
      if (sentAt > WARM_UP_MS) outcome.waits.push(this.#time.now - sentAt - this.#roundTripMs)
      if (pauseMs) await sleep(this.#clock, 2 * pauseMs * this.#random.next())
    }
  }

  #call(cost: number): Promise<void> {
    const { now } = this.#time
    this.#busyUntil = Math.max(now, this.#busyUntil) + cost * this.#unitMs * (0.5 + this.#random.next())
    if (this.#queueAt !== 'thread')
      this.#time.after(this.#busyUntil - now, () => this.#ioWait.note(now, this.#time.now))
    return sleep(this.#clock, this.#busyUntil - now + this.#roundTripMs)
  }
}
