import { until } from '../../../scripts/harness/wait.ts'
import { type LogStore, LogUnavailable, type Position } from '../../../server/ports/log/log.ts'

export class LogFollower {
  readonly seen = new Map<Position, string>()
  readonly #store: LogStore
  readonly #partition: string
  readonly #stop = new AbortController()

  constructor(store: LogStore, partition: string) {
    this.#store = store
    this.#partition = partition
  }

  stop(): void {
    this.#stop.abort()
  }

  async run(): Promise<void> {
    const { signal } = this.#stop
    while (!signal.aborted) {
      await this.#follow().catch(error => {
        if (!(error instanceof LogUnavailable) && !signal.aborted) throw error
      })
    }
  }

  /** Errors: it does not come to `end` in time. */
  async reaches(end: Position, patienceMs: number): Promise<void> {
    await until(() => this.seen.size >= end, patienceMs)
  }

  async #follow(): Promise<void> {
    const log = await this.#store.open(this.#partition, 0)
    while (true) {
      await log.wait(this.seen.size, this.#stop.signal)
      for (const { position, bytes } of await log.read(this.seen.size, 1_000_000)) {
        if (position !== this.seen.size + 1) throw new Error(`${position} follows ${this.seen.size}`)
        this.seen.set(position, Buffer.from(bytes).toString())
      }
    }
  }
}
