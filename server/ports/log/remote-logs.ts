/** What the stores in etcd and JetStream share: the logs that are open in this process, and their polling. */

import { Periodic } from '../../base/async/periodic.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import { type Clock, sleep } from '../../base/clock.ts'
import { LogLost } from './log.ts'
import type { RemoteLog } from './remote-log.ts'

const POLL_MS = 10_000
/** A log that takes longer to answer is marked as silent. */
const ANSWER_MS = 5000
const PACE_MS = 50

export class RemoteLogs<L extends RemoteLog> {
  readonly isRemote = true
  protected readonly logs = new Map<string, L>()
  protected readonly polling: Periodic
  readonly #clock: Clock
  readonly #partitions: Set<string>
  #rounds = 0

  constructor(clock: Clock, partitions: string[]) {
    this.#clock = clock
    this.#partitions = new Set(partitions)
    this.polling = new Periodic(clock, POLL_MS, () => this.#poll())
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

  release(partition: string): Promise<void> {
    return this.#close(partition, 'the replica has left this process')
  }

  protected forget(partition: string): Promise<void> {
    this.#partitions.delete(partition)
    return this.#close(partition, 'the partition was dropped')
  }

  async #close(partition: string, reason: string): Promise<void> {
    const log = this.logs.get(partition)
    this.logs.delete(partition)
    await log?.close(reason)
  }

  protected async closeLogs(): Promise<void> {
    await Promise.all([...this.logs.values()].map(log => log.close('the log is closed')))
  }

  /** Polls the logs that are in use, in turn. */
  protected async pollEach(logs: Iterable<L>): Promise<void> {
    for (const log of logs) if (log.isInUse) await this.#paced(log.poll(), () => (log.isSilent = true))
  }

  /** Polls one log of each group, and those that are silent or need it. Idle logs therefore cost no requests. */
  async #poll(): Promise<void> {
    const used = [...this.logs.values()].filter(log => log.isInUse)
    const due = new Set(used.filter(log => log.isSilent || log.needsPoll))
    const others = used.filter(log => !due.has(log))
    this.#rounds += 1
    for (const group of Map.groupBy(others, log => log.group).values()) await this.#sample(group)
    await this.pollEach(due)
  }

  /** If the sample does not answer, the whole group counts as silent. If it is lost, the others may be too. */
  async #sample(group: L[]): Promise<void> {
    const sample = group[this.#rounds % group.length]!
    const others = group.filter(log => log !== sample)
    const polled = sample.poll()
    await this.#paced(polled, error => {
      if (sample.over) return
      if (!(error instanceof LogLost)) for (const log of group) log.isSilent = true
      const pollOthers = () => this.pollEach(others)
      // If the sample fails in the end, the logs stay silent, and the next round polls each of them.
      void (error instanceof LogLost ? pollOthers() : polled.then(pollOthers, () => {}))
    })
  }

  /** Waits briefly for a poll, so that a slow one hardly delays the next. */
  async #paced(poll: Promise<void>, onFailure: (error: Error) => void): Promise<void> {
    await Promise.race([withTimeout(this.#clock, ANSWER_MS, poll).catch(onFailure), sleep(this.#clock, PACE_MS)])
  }
}
