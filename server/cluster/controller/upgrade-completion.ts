/**
 * The controller task that ends an upgrade, in two steps.
 *
 * 1. When no process of an earlier revision has been seen for a while, it locks those revisions out (INV-V4). Until
 *    then, a process can restart with the last release, or return from a pause.
 * 2. When the permits of their open connections have expired (INV-V5), it puts the new rules in force.
 *
 * A new controller begins each wait again, so the waits need no record and no common clock.
 */

import { Periodic } from '../../base/async/periodic.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { PARTITIONS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { isLockedOut, lockOutBefore, readStoredInstallation } from '../state/installation/installation.ts'
import { LOCKOUT_WAIT_MS } from '../state/installation/upgrade-times.ts'
import { liveProcesses, type OwnRevision, PROTOCOL, putInForce, revisionInForce } from '../state/protocol.ts'
import { holdersOf, parsePartition } from '../state/records.ts'

export type UpgradeCompletionDeps = OwnRevision & { metadata: Metadata; clock: Clock; logger: Logger }

const INTERVAL_MS = 1000
/** This is twice the longest delay with which Kubernetes restarts a container. */
const MAX_ABSENCE_MS = 600_000

export class UpgradeCompletion extends Periodic {
  readonly #deps: UpgradeCompletionDeps
  readonly #revision: number
  readonly #absenceMs: number
  /** Rounds are counted instead of time, because a controller that is paused or cut off sees nothing. */
  #roundsWithoutOlder = 0
  /** The monotonic time at which this controller first saw the lockout. */
  #lockedOutAt: number | undefined

  /** An absent process counts as gone after `repairAfterMs`, like a storage node whose replicas are rebuilt. */
  constructor(deps: UpgradeCompletionDeps, repairAfterMs: number) {
    super(
      deps.clock,
      INTERVAL_MS,
      () => this.#advance(),
      err => deps.logger.debug({ err }, 'cannot complete the upgrade; retrying'),
    )
    this.#deps = deps
    this.#revision = deps.revision ?? PROTOCOL
    this.#absenceMs = Math.min(repairAfterMs, MAX_ABSENCE_MS)
  }

  override start(): void {
    this.#roundsWithoutOlder = 0
    this.#lockedOutAt = undefined
    super.start()
  }

  async #advance(): Promise<void> {
    const { metadata, clock, logger } = this.#deps
    const revision = this.#revision
    const stored = await readStoredInstallation(metadata)
    if (!stored || (await revisionInForce(metadata)) >= revision) return this.stop()
    // The record is read first. If it has the lockout, no older process can register after this listing.
    const live = await liveProcesses(metadata)
    const hasOlder = live.some(each => each.revision < revision)
    this.#roundsWithoutOlder = hasOlder ? 0 : this.#roundsWithoutOlder + 1
    const hasLockout = isLockedOut(stored.record, revision - 1)
    if (hasLockout) this.#lockedOutAt ??= clock.monotonic()
    const hasWaited = hasLockout
      ? clock.monotonic() - this.#lockedOutAt! >= LOCKOUT_WAIT_MS
      : this.#roundsWithoutOlder * INTERVAL_MS > this.#absenceMs
    if (hasOlder || !hasWaited || !(await this.#holdAllReplicas(live)) || !this.isStarted) return
    if (hasLockout) {
      await putInForce(metadata, revision)
      logger.info({ revision }, 'the upgrade is complete')
    } else if (await lockOutBefore(metadata, stored, revision))
      logger.info({ revision }, 'all processes run this version, so earlier versions can no longer join the cluster')
  }

  /** A node that is down could have the last release, and would read its logs without asking anybody. */
  async #holdAllReplicas(live: { node?: string }[]): Promise<boolean> {
    const nodes = new Set(live.map(({ node }) => node))
    const partitions = await this.#deps.metadata.list(PARTITIONS)
    return partitions.every(({ value }) => holdersOf(parsePartition(value)).every(node => nodes.has(node)))
  }
}
