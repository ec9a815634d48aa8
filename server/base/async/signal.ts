/** Work is cancelled through signals. */
import { type Clock, sleep } from '../clock.ts'

/** The part of an `AbortSignal` that long work checks between its steps. Every `AbortSignal` is one. */
export type Signal = Pick<AbortSignal, 'aborted' | 'throwIfAborted'> & { parent?: AbortSignal }

/** The work was cancelled. Whoever owns it next continues or repeats it. */
export class Aborted extends Error {
  override name = 'Aborted'
}

/**
 * Returns a signal that evaluates `isAborted` whenever it is checked. It can therefore compare a lease with the clock,
 * and is correct immediately after the process was frozen, when no timer has fired yet. Only the abort of `parent`
 * also ends a pause early.
 */
export function abortedWhen(isAborted: () => boolean, parent?: AbortSignal): Signal {
  return {
    parent,
    get aborted() {
      return isAborted() || parent?.aborted === true
    },
    throwIfAborted() {
      if (isAborted() || parent?.aborted) throw new Aborted('the work was cancelled')
    },
  }
}

export const NEVER_ABORTED = abortedWhen(() => false)

/** Waits for `ms` milliseconds. Errors: the signal's reason. */
export async function pause(clock: Clock, ms: number, signal = NEVER_ABORTED): Promise<void> {
  signal.throwIfAborted()
  await sleep(clock, ms, signal instanceof AbortSignal ? signal : signal.parent)
  signal.throwIfAborted()
}

/** Settles like `promise`, or rejects with the signal's reason if the signal is aborted first. */
export function abortable<T>(signal: AbortSignal, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort, { once: true })
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}
