/** Publishes this storage node's record in the metadata, bound to the process's lease. */

import { retry } from '../../base/async/retry.ts'
import { abortedWhen } from '../../base/async/signal.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { type Lease, LeaseLost, type Metadata, type MetadataChange } from '../../ports/metadata/metadata.ts'
import type { LeaseKeeper } from '../state/lease-keeper.ts'
import { type OwnRevision, PROTOCOL } from '../state/protocol.ts'
import { type NodeRecord, nodeKey } from '../state/records.ts'

const RETRY_MS = 300

export type NodeRegistrationDeps = OwnRevision & {
  metadata: Metadata
  leaseKeeper: LeaseKeeper
  clock: Clock
  logger: Logger
}

export class NodeRegistration {
  readonly #deps: NodeRegistrationDeps
  readonly #record: NodeRecord
  readonly #key: string
  #unwatch: (() => void)[] = []
  #stopped = false

  constructor(deps: NodeRegistrationDeps, record: NodeRecord) {
    this.#deps = deps
    this.#record = { ...record, protocol: deps.revision ?? PROTOCOL }
    this.#key = nodeKey(record.node)
  }

  /** Errors: MetadataUnavailable. */
  async start(): Promise<void> {
    const { leaseKeeper, metadata } = this.#deps
    this.#unwatch.push(leaseKeeper.watch(lease => lease && void this.#register(lease)))
    if (leaseKeeper.lease) await this.#register(leaseKeeper.lease)
    this.#unwatch.push(await metadata.watch(this.#key, changes => this.#changed(changes)))
  }

  stop(): void {
    this.#stopped = true
    for (const unwatch of this.#unwatch) unwatch()
  }

  /** Registers again if the record disappears. */
  #changed(changes: MetadataChange[]): void {
    const { lease } = this.#deps.leaseKeeper
    const isGone = changes.some(({ key, entry }) => key === this.#key && !entry)
    if (isGone && lease) void this.#register(lease)
  }

  /**
   * The guard keeps a delayed commit under an earlier lease from replacing the record, which would then expire with that
   * lease. The watch can miss this, because it may skip intermediate states.
   */
  async #register(lease: Lease): Promise<void> {
    const { metadata, clock, logger } = this.#deps
    const put = { key: this.#key, value: JSON.stringify(this.#record), lease }
    const signal = abortedWhen(() => this.#stopped, lease.lost)
    const retryIf = (err: Error) => {
      if (err instanceof LeaseLost) return false
      logger.warn({ err }, 'this node could not be registered; it will be tried again')
      return true
    }
    // This fails only after a stop or the loss of the lease. The next lease registers the node again.
    await retry(clock, { pauseMs: RETRY_MS, signal, retryIf }, async () => {
      while (!signal.aborted) {
        const version = (await metadata.get(this.#key))?.version ?? 0
        if (signal.aborted || (await metadata.commit({ guards: [{ key: this.#key, version }], puts: [put] }))) return
      }
    }).catch(() => {})
  }
}
