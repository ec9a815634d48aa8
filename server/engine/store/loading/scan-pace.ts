/** Slows background scans down while requests are waiting for the disk and the request thread is busy. */
import { setTimeout as sleep } from 'node:timers/promises'

/** Above this utilization of the event loop, requests begin to queue. */
const BUSY = 0.5
/** A scan never pauses longer, because a split is needed most when its partition is overloaded. */
const MAX_PAUSE_MS = 50

export class ScanPace {
  #hasRequests = false
  #pauseMs = 0
  #utilization = performance.eventLoopUtilization()

  noteRequest(): void {
    this.#hasRequests = true
  }

  /** Resolves when the next page may be read. */
  async pause(): Promise<void> {
    const [before, now] = [this.#utilization, performance.eventLoopUtilization()]
    const isBusy = this.#hasRequests && performance.eventLoopUtilization(now, before).utilization > BUSY
    this.#utilization = now
    this.#hasRequests = false
    this.#pauseMs = isBusy ? Math.min(MAX_PAUSE_MS, 2 * this.#pauseMs + 1) : Math.floor(this.#pauseMs * 0.75)
    if (this.#pauseMs > 0) await sleep(this.#pauseMs)
  }
}
