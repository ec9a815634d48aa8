/** Reads etcd's revision at intervals, once for all watches of a client. A watch compares it with its own progress. */

import { Periodic } from '../../base/async/periodic.ts'
import { systemClock } from '../../base/clock.ts'

const INTERVAL_MS = 2000

type Listener = (revision: number) => void

export class RevisionProbe {
  readonly #read: (key: string) => Promise<number>
  /** The keys are those that the listeners watch, because etcd's access control may permit no others. */
  readonly #listeners = new Map<Listener, string>()
  // A failed read makes the client switch to another member, which restarts the watches.
  readonly #probing = new Periodic(
    systemClock,
    INTERVAL_MS,
    () => this.#probe(),
    () => {},
  )

  constructor(read: (key: string) => Promise<number>) {
    this.#read = read
  }

  /** Calls `listener` after each read. Returns a function that unsubscribes. */
  subscribe(key: string, listener: Listener): () => void {
    this.#listeners.set(listener, key)
    this.#probing.start()
    return () => {
      this.#listeners.delete(listener)
      if (this.#listeners.size === 0) this.#probing.stop()
    }
  }

  async #probe(): Promise<void> {
    const revision = await this.#read(this.#listeners.values().next().value!)
    for (const listener of [...this.#listeners.keys()]) if (this.#listeners.has(listener)) listener(revision)
  }
}
