/** Gives the calls to a cloud's storage service their deadlines and retries, and ends them when it is closed. */
import { setMaxListeners } from 'node:events'
import { doubling, retry } from '../../../base/async/retry.ts'
import { abortable } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import { type CloudService, ServiceError } from './service.ts'

/** Without a deadline, a stalled server would block a job forever. */
export const SILENCE_MS = 30_000
/** These attempts take about 20 seconds. */
const ATTEMPTS = 10
const BACKOFF = doubling(100, 4000)
/** Google accepts one write per second for each name. */
const THROTTLED_MS = 1000

/** One request, from its start to the end of its response. */
export type Exchange = {
  signal: AbortSignal
  /** Aborts the request if `step` takes longer than `ms`. */
  within<T>(ms: number, step: Promise<T>): Promise<T>
  /** Releases the request, and aborts it unless it `isComplete`. */
  end(isComplete: boolean): void
}

export class CloudConnection {
  readonly service: CloudService
  readonly #clock: Clock
  readonly #attempts: number
  readonly #closed = new AbortController()

  constructor(service: CloudService, clock: Clock, attempts = ATTEMPTS) {
    this.service = service
    this.#clock = clock
    this.#attempts = attempts
    // Every pending call adds a listener.
    setMaxListeners(0, this.#closed.signal)
  }

  /** Sends a request until it succeeds. Each attempt may take `ms`. */
  call<T>(send: (signal: AbortSignal) => Promise<T>, ms = SILENCE_MS, repeated?: () => void): Promise<T> {
    return this.repeat(async () => {
      const exchange = this.begin()
      try {
        return await exchange.within(ms, send(exchange.signal))
      } finally {
        exchange.end(true)
      }
    }, repeated)
  }

  /** Repeats `work` after temporary failures. `repeated` is called after one that may still take effect. */
  repeat<T>(work: () => Promise<T>, repeated?: () => void): Promise<T> {
    let leastMs = 0
    const retryIf = (error: Error) => {
      const failure = error instanceof ServiceError ? error.failure : 'passing'
      leastMs = failure === 'throttled' ? THROTTLED_MS : 0
      if (failure === 'passing') repeated?.()
      return failure === 'passing' || failure === 'throttled'
    }
    // The jitter keeps parallel calls from retrying at the same moment.
    const pauseMs = (attempts: number) => leastMs + BACKOFF(attempts) * (0.5 + Math.random())
    return retry(this.#clock, { attempts: this.#attempts, pauseMs, retryIf, signal: this.#closed.signal }, work)
  }

  begin(): Exchange {
    const request = new AbortController()
    const closed = this.#closed.signal
    const abort = () => request.abort(closed.reason)
    closed.addEventListener('abort', abort)
    return {
      signal: request.signal,
      within: (ms, step) => {
        const expire = () => request.abort(new Error(`the store did not answer in ${Math.round(ms / 1000)} seconds`))
        // The SDKs ignore the signal while they look for credentials.
        return abortable(request.signal, step).finally(this.#clock.after(ms, expire))
      },
      end(isComplete) {
        closed.removeEventListener('abort', abort)
        if (!isComplete) request.abort()
      },
    }
  }

  /** Fails pending and future calls. */
  close(): void {
    this.#closed.abort(new Error('the connection to the store is closed'))
  }
}
