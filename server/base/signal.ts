/** Work is cancelled through signals. */

/**
 * The part of an `AbortSignal` that long work checks between its steps. Every `AbortSignal` is one. Work that waits for
 * the abort, and does not only check for it, needs an `AbortSignal`.
 */
export type Signal = Pick<AbortSignal, 'aborted' | 'throwIfAborted'>

/** The work was cancelled. Whoever owns it next continues or repeats it. */
export class Aborted extends Error {
  override name = 'Aborted'
}

/**
 * Returns a signal that evaluates `isAborted` whenever it is checked. It can therefore compare a lease with the clock,
 * and is correct immediately after the process was frozen, when no timer has fired yet.
 */
export function abortedWhen(isAborted: () => boolean): Signal {
  return {
    get aborted() {
      return isAborted()
    },
    throwIfAborted() {
      if (isAborted()) throw new Aborted('the work was cancelled')
    },
  }
}

export const NEVER_ABORTED = abortedWhen(() => false)

/** Settles like `promise`, or rejects with the signal's reason if the signal is aborted first. */
export function abortable<T>(signal: AbortSignal, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort, { once: true })
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}
