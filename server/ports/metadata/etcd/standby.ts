/**
 * A thread that renews the leases of a process while its event loop is late. A lost lease causes an election for every
 * partition that the process leads. With thousands of them, that work would delay the next renewals too, without end.
 */

import { Worker } from 'node:worker_threads'
import type { Clock } from '../../../base/clock.ts'
import type { EtcdOptions } from '../../etcd/client.ts'

/** `times` is the buffer of the lease's `LeaseTimes`. */
export type StandbyTask = { id: string; lifeMs: number; times: SharedArrayBuffer }

/** `originMs` is the process's high-resolution time at which the holder's monotonic clock was 0. */
export type StandbySetup = { options: Omit<EtcdOptions, 'onFull'>; originMs: number }

type Running = { worker: Worker; certificate: Buffer | undefined; tasks: WeakSet<StandbyTask> }

export class Standby {
  readonly #options: EtcdOptions
  readonly #clock: Clock
  #running: Running | undefined
  #isClosed = false

  constructor(options: EtcdOptions, clock: Clock) {
    this.#options = options
    this.#clock = clock
  }

  start(): void {
    if (this.#running || this.#isClosed) return
    const { endpoints, roundTripMs, tls } = this.#options
    // The holder's clock is read first, so the thread's clock can only be behind it, which shortens the validity.
    const originMs = -this.#clock.monotonic() + processMs()
    const workerData: StandbySetup = { options: { endpoints, roundTripMs, tls }, originMs }
    const worker = new Worker(new URL('./standby-main.ts', import.meta.url), { execArgv: [], workerData })
    // The holder still renews its leases by itself.
    worker.on('error', error => process.emitWarning(`the thread that renews leases has failed: ${error.message}`))
    worker.unref()
    this.#running = { worker, certificate: tls?.certificate, tasks: new WeakSet() }
  }

  /** Gives a lease to a running thread. The holder calls this regularly, which also picks up renewed certificates. */
  cover(task: StandbyTask): void {
    if (this.#running && this.#running.certificate !== this.#options.tls?.certificate) {
      this.#stop()
      this.start()
    }
    if (!this.#running || this.#running.tasks.has(task)) return
    this.#running.tasks.add(task)
    this.#running.worker.postMessage(task)
  }

  close(): void {
    this.#isClosed = true
    this.#stop()
  }

  #stop(): void {
    void this.#running?.worker.terminate()
    this.#running = undefined
  }
}

/** This time is the same in all threads. */
export function processMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}
