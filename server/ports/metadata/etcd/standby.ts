/**
 * A thread that renews the leases of a process while its event loop is late. A lost lease causes an election for every
 * partition that the process leads. With thousands of them, that work would delay the next renewals too, without end.
 */

import { getCompileCacheDir } from 'node:module'
import { dirname } from 'node:path'
import type { Clock } from '../../../base/clock.ts'
import { RunningThread } from '../../../base/threads/running-thread.ts'
import type { EtcdOptions } from '../../etcd/client.ts'

/** `times` is the buffer of the lease's `LeaseTimes`. */
export type StandbyTask = { id: string; lifeMs: number; times: SharedArrayBuffer }

/** `originMs` is the process's high-resolution time at which the holder's monotonic clock was 0. */
export type StandbySetup = { options: Omit<EtcdOptions, 'onFull'>; originMs: number }

/** The thread needs no answers, so it renews leases while the main event loop is blocked. */
export type StandbyMethods = {
  /** Returns when the thread has loaded its code. */
  load(): void
  cover(task: StandbyTask): void
  renewCertificates(tls: NonNullable<EtcdOptions['tls']>): void
}

type Running = {
  thread: RunningThread<StandbyMethods>
  ready: Promise<void>
  certificate: Buffer | undefined
  tasks: WeakSet<StandbyTask>
}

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
    if (tls && running.certificate !== tls.certificate) running.thread.notify('renewCertificates', tls)
    running.certificate = tls?.certificate
    if (!running.tasks.has(task)) running.thread.notify('cover', task)
    running.tasks.add(task)
  }

  close(): void {
    this.#isClosed = true
    void this.#running?.thread.terminate()
    this.#running = undefined
  }

  #spawn(): Running {
    const { endpoints, roundTripMs, tls } = this.#options
    // The holder's clock is read first, so the thread's clock can only be behind it, which shortens the validity.
    const originMs = -this.#clock.monotonic() + processMs()
    const workerData: StandbySetup = { options: { endpoints, roundTripMs, tls }, originMs }
    const thread = new RunningThread<StandbyMethods>(loaderOf(new URL('./standby-main.ts', import.meta.url)), {
      workerData,
      onEnd: failure => failure && process.emitWarning(`the thread that renews leases has failed: ${failure.message}`),
    })
    // The call fails only if the thread ends, and `onEnd` reports a failure.
    const ready = thread.call('load').catch(() => {})
    return { thread, ready, certificate: tls?.certificate, tasks: new WeakSet() }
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
