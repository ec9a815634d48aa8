import type { Clock } from '../clock.ts'

/** Returns a function whose callers share one run of `read`, and its outcome for `ms` milliseconds after its end. */
export function recent<T>(clock: Clock, ms: number, read: () => Promise<T>): () => Promise<T> {
  let outcome: Promise<T> | undefined
  let until = 0
  return () => {
    if (outcome && clock.monotonic() < until) return outcome
    until = Number.POSITIVE_INFINITY
    outcome = read().finally(() => (until = clock.monotonic() + ms))
    return outcome
  }
}
