import type { Clock } from '../clock.ts'

/** Adds a function to `waiting`, and resolves when that is called or after `ms` milliseconds. */
export function untilWoken(clock: Clock, ms: number, waiting: Set<() => void>): Promise<void> {
  return new Promise(resolve => {
    const wake = () => {
      cancel()
      waiting.delete(wake)
      resolve()
    }
    const cancel = clock.after(ms, wake)
    waiting.add(wake)
  })
}

/** Settles like `promise`, or rejects after `ms` milliseconds. */
export function withTimeout<T>(clock: Clock, ms: number, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(ms, () => reject(new Error(`no answer within ${ms} ms`)))
    promise.then(
      value => {
        cancel()
        resolve(value)
      },
      error => {
        cancel()
        reject(error)
      },
    )
  })
}
