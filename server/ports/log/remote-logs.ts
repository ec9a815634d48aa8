/** What the stores in etcd and JetStream share: the logs that are open in this process, and their polling. */
import { type Clock, sleep } from '../../base/clock.ts'
import { Periodic } from '../../base/periodic.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { RemoteLog } from './remote-log.ts'

const POLL_MS = 10_000
/** A log that takes longer to answer is marked as silent. */
const ANSWER_MS = 5000
const PACE_MS = 50

export class RemoteLogs<L extends RemoteLog> {
  readonly isShared = true
  protected readonly logs = new Map<string, L>()
  protected readonly polling: Periodic
  readonly #clock: Clock
  readonly #partitions: Set<string>

  constructor(clock: Clock, partitions: string[]) {
    this.#clock = clock
    this.#partitions = new Set(partitions)
    this.polling = new Periodic(clock, POLL_MS, () => this.poll())
  }

  partitions(): string[] {
    return [...this.#partitions]
  }

  size(): number {
    return [...this.logs.values()].reduce((sum, log) => sum + log.sizes.total, 0)
  }

  /** Returns the open log of a partition, which a concurrent call may have created. */
  protected add(partition: string, create: () => L): L {
    const log = this.logs.get(partition) ?? create()
    this.logs.set(partition, log)
    this.#partitions.add(partition)
    return log
  }

  protected async forget(partition: string): Promise<void> {
    const log = this.logs.get(partition)
    this.logs.delete(partition)
    this.#partitions.delete(partition)
    await log?.close('the partition was dropped')
  }

  protected async closeLogs(): Promise<void> {
    await Promise.all([...this.logs.values()].map(log => log.close('the log is closed')))
  }

  /** Polls the logs with waiting readers in turn, because notices can be lost. A slow one delays the next briefly. */
  protected async poll(): Promise<void> {
    for (const log of this.logs.values()) {
      if (log.waiters.size === 0) continue
      const polled = withTimeout(this.#clock, ANSWER_MS, log.poll()).catch(() => (log.isSilent = true))
      await Promise.race([polled, sleep(this.#clock, PACE_MS)])
    }
  }
}
