/** The controller's event loop in virtual time. It also measures for how long each task keeps the real thread. */
import { setImmediate } from 'node:timers/promises'
import type { Clock } from '../../server/base/clock.ts'

type Event = { owner: string; task(): void }

const EPOCH = Date.UTC(2030, 0)

export class Loop {
  /** The virtual milliseconds since the start. */
  now = 0
  /** The most CPU time between two chances to serve a request, in milliseconds and by owner. */
  readonly longestMs = new Map<string, number>()
  /** The shortest delay of each owner's timers. A task that matters little to an event runs less often, to save time. */
  leastDelayMs: Record<string, number> = {}
  readonly #timers = new Set<Event & { setAt: number; ms: number }>()
  #ready: Event[] = []

  clockOf(owner: string): Clock {
    return {
      now: () => EPOCH + this.now,
      monotonic: () => this.now,
      soon: task => void this.#ready.push({ owner, task }),
      after: (ms, task) => {
        const timer = { owner, task, setAt: this.now, ms }
        this.#timers.add(timer)
        return () => void this.#timers.delete(timer)
      },
    }
  }

  /** Resolves in an event of its own, like an answer from the network. */
  answer(owner: string): Promise<void> {
    return new Promise(task => this.#ready.push({ owner, task }))
  }

  /** Runs the events and timers that are due, and those that they cause. A timer may thus be late by one step. */
  async drain(): Promise<void> {
    await setImmediate()
    for (;;) {
      while (this.#ready.length > 0) {
        const events = this.#ready
        this.#ready = []
        for (const event of events) await this.#run(event)
      }
      const due = this.#timers
        .values()
        .find(({ owner, setAt, ms }) => this.now - setAt >= Math.max(ms, this.leastDelayMs[owner] ?? 0))
      if (!due) return
      this.#timers.delete(due)
      await this.#run(due)
    }
  }

  /** Waits for work that needs events. */
  async complete<T>(work: Promise<T>): Promise<T> {
    const [result] = await Promise.all([work, this.drain()])
    return result
  }

  async #run({ owner, task }: Event): Promise<void> {
    const before = process.threadCpuUsage()
    task()
    await setImmediate()
    const { user, system } = process.threadCpuUsage(before)
    this.longestMs.set(owner, Math.max(this.longestMs.get(owner) ?? 0, (user + system) / 1000))
  }
}
