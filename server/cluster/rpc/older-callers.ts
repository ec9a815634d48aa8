/**
 * Decides whether a storage process answers a caller of an earlier revision.
 *
 * INV-V5  When a rule is in force, no storage process accepts or answers a call from a process that lacks it.
 *
 * Such a caller needs a permit, which lasts for `PERMIT_MS` from the moment at which this process asked etcd, and was
 * told that the caller is not locked out. The controller puts a rule in force only when it has seen the lockout for
 * longer than that. This holds however long either side is paused or cut off, and needs no message to reach anybody.
 */

import { Periodic } from '../../base/async/periodic.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { readInstallationRecord } from '../state/installation/installation.ts'
import { PERMIT_MS, PERMIT_RENEWAL_MS } from '../state/installation/upgrade-times.ts'
import { FLOOR, type OwnRevision, PROTOCOL } from '../state/protocol.ts'

/** Without `metadata`, no earlier revision is admitted. */
export type OlderCallersDeps = OwnRevision & { metadata?: Pick<Metadata, 'get'>; clock: Clock; logger: Logger }

/** The admission of one connection. */
export type Permit = { isValid(): boolean; release(): void }

const UNLIMITED: Permit = { isValid: () => true, release() {} }

export class OlderCallers {
  readonly #deps: OlderCallersDeps
  readonly #renewals: Periodic
  #permits = 0
  #oldestRevision = FLOOR.revision
  /** The time is monotonic. */
  #validUntil = Number.NEGATIVE_INFINITY

  constructor(deps: OlderCallersDeps) {
    this.#deps = deps
    this.#renewals = new Periodic(deps.clock, PERMIT_RENEWAL_MS, () => this.#renew())
  }

  /** Returns undefined if a caller of this revision is refused. */
  async admit(revision: number): Promise<Permit | undefined> {
    if (revision >= (this.#deps.revision ?? PROTOCOL)) return UNLIMITED
    if (revision >= this.#oldestRevision && !this.#isAdmitted(revision)) await this.#renew()
    if (!this.#isAdmitted(revision)) return undefined
    this.#permits += 1
    this.#renewals.start()
    const release = () => {
      this.#permits -= 1
      if (this.#permits === 0) this.#renewals.stop()
    }
    return { isValid: () => this.#isAdmitted(revision), release }
  }

  #isAdmitted(revision: number): boolean {
    return revision >= this.#oldestRevision && this.#deps.clock.monotonic() < this.#validUntil
  }

  async #renew(): Promise<void> {
    const { metadata, clock, logger } = this.#deps
    if (!metadata) return
    const askedAt = clock.monotonic()
    try {
      const record = await readInstallationRecord(metadata)
      if (!record) return
      this.#oldestRevision = Math.max(this.#oldestRevision, record.oldestRevision ?? 0)
      this.#validUntil = Math.max(this.#validUntil, askedAt + PERMIT_MS)
    } catch (err) {
      logger.debug({ err }, 'cannot check whether earlier versions may still call this node; retrying')
    }
  }
}
