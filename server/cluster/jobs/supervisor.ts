/**
 * Keeps the background work of a process in line with the metadata. A round finds out what should run here, and the
 * supervisor sees to it that each key has at most one run. Jobs and the consumers of changes use it.
 */

import { Periodic } from '../../base/async/periodic.ts'
import { SingleFlight } from '../../base/async/single-flight.ts'
import type { Clock } from '../../base/clock.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

export type Supervision<Run> = {
  intervalMs: number
  /** Rounds never overlap. After `onError`, the next round tries again. */
  round(): Promise<void>
  onError(error: Error): void
  /** Ends a run. If it returns a promise, which must not reject, the key stays taken until that resolves. */
  end?(run: Run, key: string): void | Promise<void>
}

export class Supervisor<Run = never> {
  /** The runs that last until they are ended. A round adds those that it has begun, if `isStarted` still holds. */
  readonly runs = new Map<string, Run>()
  readonly #metadata: Metadata
  readonly #end: Supervision<Run>['end']
  readonly #periodic: Periodic
  readonly #rounds: SingleFlight<void>
  readonly #pending = new Map<string, Promise<void>>()
  readonly #unwatch: (() => void)[] = []

  constructor({ metadata, clock }: { metadata: Metadata; clock: Clock }, supervision: Supervision<Run>) {
    const { intervalMs, round, onError, end } = supervision
    this.#metadata = metadata
    this.#end = end
    this.#periodic = new Periodic(clock, intervalMs, this.poll)
    this.#rounds = new SingleFlight(async () => (this.isStarted ? round().catch(onError) : undefined))
  }

  get isStarted(): boolean {
    return this.#periodic.isStarted
  }

  /** A change under one of the prefixes calls `onChange` and starts a round. Errors: MetadataUnavailable. */
  async start(watched: Iterable<string> = [], onChange?: (prefix: string) => void): Promise<void> {
    this.#periodic.start()
    for (const prefix of watched) {
      const changed = () => {
        onChange?.(prefix)
        void this.poll()
      }
      this.#unwatch.push(await this.#metadata.watch(prefix, changed))
    }
  }

  /** Ends all runs at once, and resolves when no work is left. The supervisor can be started again. */
  async stop(): Promise<void> {
    this.#periodic.stop()
    for (const unwatch of this.#unwatch.splice(0)) unwatch()
    this.endAll()
    await this.poll()
    await Promise.all(this.#pending.values())
  }

  /** Resolves after a round that began after this call. */
  readonly poll = (): Promise<void> => this.#rounds.run()

  /** Ends the runs that are not wanted or not current, and returns the wanted tasks that have no run. */
  assign<Task>(wanted: ReadonlyMap<string, Task>, isCurrent: (run: Run, task: Task) => boolean): [string, Task][] {
    for (const [key, run] of this.runs) {
      if (this.#pending.has(key) || (wanted.has(key) && isCurrent(run, wanted.get(key)!))) continue
      const ending = this.#end?.(run, key)
      const free = () => this.runs.delete(key) && void this.poll()
      if (ending) this.once(key, () => ending.finally(free))
      else this.runs.delete(key)
    }
    return [...wanted].filter(([key]) => !this.runs.has(key))
  }

  endAll(): void {
    this.assign(new Map(), () => false)
  }

  /** Starts work that ends by itself, unless earlier work with the key is still pending. It must not reject. */
  once(key: string, work: () => Promise<void>): void {
    const forget = () => this.#pending.delete(key)
    if (!this.#pending.has(key)) this.#pending.set(key, work().finally(forget))
  }
}
