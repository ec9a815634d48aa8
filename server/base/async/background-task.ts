import type { Signal } from './signal.ts'

/**
 * A background task runs until it is stopped, and can be started again afterwards. `signal` is aborted when this
 * process may no longer do the task's work, which can be before `stop` is called.
 */
export type BackgroundTask = { start(signal: Signal): void | Promise<void>; stop(): void }
