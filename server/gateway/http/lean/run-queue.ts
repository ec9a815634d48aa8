/** A batch ends after this long, so that sockets, timers and the disk get their turn. */
const BATCH_MS = 4
const MAX_BATCH = 64
/** After each batch, requests of low priority are started for this long. */
const LOW_PRIORITY_MS = 0.5

/** Requests wait at most this long for a burst of new connections. */
const ACCEPT_MS = 25

export type Runnable = { run(): void }

/**
 * Starts requests in batches, after the event loop has read its sockets.
 *
 * Node accepts one connection per turn of the event loop. Under load a turn takes many milliseconds, so the last of a
 * burst of connections would wait for seconds. A turn that accepted a connection therefore starts no requests, which
 * keeps turns short until the kernel's accept queue is empty.
 */
export class RunQueue {
  readonly #waiting: Runnable[] = []
  readonly #lowPriority: Runnable[] = []
  #isScheduled = false
  #hasAccepted = false
  #postponedSince: number | undefined

  add(task: Runnable, hasLowPriority = false): void {
    const queue = hasLowPriority ? this.#lowPriority : this.#waiting
    queue.push(task)
    this.#schedule()
  }

  connectionAccepted(): void {
    this.#hasAccepted = true
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(() => this.#turn())
  }

  #turn(): void {
    const now = performance.now()
    this.#postponedSince ??= now
    if (!this.#hasAccepted || now - this.#postponedSince > ACCEPT_MS) {
      this.#postponedSince = undefined
      if (this.#waiting.length > 0) runBatch(this.#waiting, now + BATCH_MS)
      if (this.#lowPriority.length > 0) runBatch(this.#lowPriority, performance.now() + LOW_PRIORITY_MS)
    }
    this.#hasAccepted = false
    this.#isScheduled = false
    if (this.#waiting.length + this.#lowPriority.length > 0) this.#schedule()
  }
}

function runBatch(queue: Runnable[], deadline: number): void {
  const limit = Math.min(queue.length, MAX_BATCH)
  let started = 0
  do queue[started++]!.run()
  while (started < limit && performance.now() < deadline)
  queue.splice(0, started)
}
