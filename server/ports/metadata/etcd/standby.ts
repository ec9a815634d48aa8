/**
 * A thread that renews the leases of a process while its event loop is late. A lost lease causes an election for every
 * partition that the process leads. With thousands of them, that work would delay the next renewals too, without end.
 */

import { getCompileCacheDir } from 'node:module'
import { dirname } from 'node:path'
import { Worker } from 'node:worker_threads'
import type { Clock } from '../../../base/clock.ts'
import type { EtcdOptions } from '../../etcd/client.ts'

/** `times` is the buffer of the lease's `LeaseTimes`. */
export type StandbyTask = { id: string; lifeMs: number; times: SharedArrayBuffer }

/** `originMs` is the process's high-resolution time at which the holder's monotonic clock was 0. */
export type StandbySetup = { options: Omit<EtcdOptions, 'onFull'>; originMs: number }

/** The thread gets its leases, and renewed certificates. Its only message says that it has loaded its code. */
export type StandbyMessage = { task: StandbyTask } | { tls: NonNullable<EtcdOptions['tls']> }

type Running = { worker: Worker; ready: Promise<void>; certificate: Buffer | undefined; tasks: WeakSet<StandbyTask> }

export class Standby {
  readonly #options: EtcdOptions
  readonly #clock: Clock
  #running: Running | undefined
  #isClosed = false

  constructor(options: EtcdOptions, clock: Clock) {
    this.#options = options
    this.#clock = clock
  }

  /** Resolves when the thread can renew leases, or has failed. The holder then still renews them by itself. */
  async start(): Promise<void> {
    if (this.#isClosed) return
    this.#running ??= this.#spawn()
    await this.#running.ready
  }

  /** Gives a lease to a running thread. The holder calls this regularly, which also passes on renewed certificates. */
  cover(task: StandbyTask): void {
    const running = this.#running
    if (!running) return
    const { tls } = this.#options
    const send = (message: StandbyMessage) => running.worker.postMessage(message)
    if (tls && running.certificate !== tls.certificate) send({ tls })
    running.certificate = tls?.certificate
    if (!running.tasks.has(task)) send({ task })
    running.tasks.add(task)
  }

  close(): void {
    this.#isClosed = true
    void this.#running?.worker.terminate()
    this.#running = undefined
  }

  #spawn(): Running {
    const { endpoints, roundTripMs, tls } = this.#options
    // The holder's clock is read first, so the thread's clock can only be behind it, which shortens the validity.
    const originMs = -this.#clock.monotonic() + processMs()
    const workerData: StandbySetup = { options: { endpoints, roundTripMs, tls }, originMs }
    const worker = new Worker(loaderOf(new URL('./standby-main.ts', import.meta.url)), {
      eval: true,
      execArgv: [],
      workerData,
    })
    worker.on('error', error => process.emitWarning(`the thread that renews leases has failed: ${error.message}`))
    const ready = new Promise(resolve => worker.once('message', resolve).once('exit', resolve)).then(() =>
      worker.unref(),
    )
    return { worker, ready, certificate: tls?.certificate, tasks: new WeakSet() }
  }
}

/** A thread does not inherit the cache of compiled code, which lies in a subfolder of the configured one. */
function loaderOf(program: URL): string {
  const cache = getCompileCacheDir()
  const enable = cache ? `require('node:module').enableCompileCache(${JSON.stringify(dirname(cache))})` : ''
  return `${enable}; import(${JSON.stringify(program.href)})`
}

/** This time is the same in all threads. */
export function processMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}
