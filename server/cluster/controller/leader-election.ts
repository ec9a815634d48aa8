/**
 * Elects the controller: the one server that holds a key bound to its lease runs the background tasks. Tasks guard
 * their commits. Work that cannot be guarded is done only while the lease is valid on the local clock.
 */

import type { BackgroundTask } from '../../base/async/background-task.ts'
import { abortedWhen } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { SYMPTOMS } from '../../ports/metadata/keys.ts'
import { type Lease, LeaseLost, type Metadata } from '../../ports/metadata/metadata.ts'
import { Impairments } from '../state/health/impairments.ts'
import type { SymptomsRecord } from '../state/health/symptoms.ts'
import type { LeaseKeeper } from '../state/lease-keeper.ts'

const RETRY_MS = 1000

export type LeaderElectionDeps = {
  metadata: Metadata
  leaseKeeper: LeaseKeeper
  clock: Clock
  logger: Logger
  /**
   * The API server's name. If it is given, the server lets another one be the controller while it is isolated from the
   * storage nodes, unless there is no other.
   */
  name?: string
  /** The server does not compete until this check has passed. */
  metadataCheck?: { hasPassed: boolean; passed: Promise<void> }
}

export class LeaderElection {
  readonly #deps: LeaderElectionDeps
  readonly #key: string
  readonly #tasks: BackgroundTask[]
  readonly #impairments = new Impairments()
  /** The lease under which the tasks are running. */
  #held: Lease | undefined
  #attempt: Promise<void> = Promise.resolve()
  #unwatch: (() => void)[] = []
  #cancel = () => {}
  #stopped = false

  constructor(deps: LeaderElectionDeps, key: string, tasks: BackgroundTask[]) {
    this.#deps = deps
    this.#key = key
    this.#tasks = tasks
  }

  /** Joins the election. Resolves when the first attempt has been won or lost. */
  async start(): Promise<void> {
    const { metadata, leaseKeeper, metadataCheck, name } = this.#deps
    if (metadataCheck?.hasPassed === false) void metadataCheck.passed.then(() => this.#reconcile())
    if (name !== undefined) await this.#impairments.start(metadata, () => this.#reconcile())
    this.#unwatch = [
      leaseKeeper.watch(() => this.#reconcile()),
      await metadata.watch(this.#key, () => this.#reconcile()),
    ]
    await this.#attempt
  }

  /** Stops the tasks and releases the key, so that another server can take over while this one shuts down. */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#cancel()
    for (const unwatch of this.#unwatch) unwatch()
    this.#impairments.stop()
    this.#stopTasks()
    await this.#attempt
    await this.#release().catch(error =>
      this.#deps.logger.debug({ err: error }, 'cannot release the controller key; it expires with the lease'),
    )
  }

  #reconcile(): void {
    if (this.#held && this.#held !== this.#deps.leaseKeeper.lease) this.#stopTasks()
    this.#attempt = this.#attempt.then(() => this.#compete()).catch(error => this.#failed(error))
  }

  async #compete(): Promise<void> {
    const { metadata, leaseKeeper, name } = this.#deps
    const { lease } = leaseKeeper
    if (this.#stopped || !lease || this.#deps.metadataCheck?.hasPassed === false) return
    if (name !== undefined && this.#impairments.isIsolated(name)) {
      // Only a controller ends a mark, so this server must notice by itself that the others have gone, or have come.
      this.#reconcileLater()
      if (await this.#hasFitterServer()) {
        this.#stopTasks()
        return this.#release()
      }
    }
    const entry = await metadata.get(this.#key)
    const isOwn = entry?.value === lease.id
    if (this.#held && !isOwn) this.#stopTasks()
    if (this.#held || (entry && !isOwn)) return
    const put = { key: this.#key, value: lease.id, lease }
    if (!isOwn && !(await metadata.commit({ guards: [{ key: this.#key, version: 0 }], puts: [put] }))) return
    if (this.#stopped || leaseKeeper.lease !== lease) return
    this.#held = lease
    const signal = abortedWhen(() => this.#held !== lease || this.#deps.clock.monotonic() >= lease.validUntil())
    for (const task of this.#tasks) await task.start(signal)
    // The election was lost while the tasks were starting, so some may have started after they were stopped.
    if (this.#held !== lease) for (const task of this.#tasks) task.stop()
  }

  /** Every running API server has a record of symptoms. */
  async #hasFitterServer(): Promise<boolean> {
    const records = (await this.#deps.metadata.list(SYMPTOMS)).map(({ value }) => JSON.parse(value) as SymptomsRecord)
    return records.some(({ server }) => server !== undefined && !this.#impairments.isIsolated(server))
  }

  async #release(): Promise<void> {
    const { metadata, leaseKeeper } = this.#deps
    const entry = await metadata.get(this.#key)
    if (entry === undefined || entry.value !== leaseKeeper.lease?.id) return
    await metadata.commit({ guards: [{ key: this.#key, version: entry.version }], deletes: [this.#key] })
  }

  #stopTasks(): void {
    if (!this.#held) return
    this.#held = undefined
    for (const task of this.#tasks) task.stop()
  }

  #failed(error: Error): void {
    this.#stopTasks()
    if (this.#stopped) return
    if (!(error instanceof LeaseLost))
      this.#deps.logger.warn({ err: error }, 'the controller election failed; retrying')
    this.#reconcileLater()
  }

  #reconcileLater(): void {
    this.#cancel()
    this.#cancel = this.#deps.clock.after(RETRY_MS, () => this.#reconcile())
  }
}
