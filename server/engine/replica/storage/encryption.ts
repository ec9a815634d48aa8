/** A replica's part in re-encryption. ports/encryption/README.md describes the phases `rows`, `file`, `log` and `done`. */

import type { EncryptionProgress } from '../../../ports/encryption/records.ts'
import type { EncryptionState } from '../../store/encryption.ts'
import { loadPageToReencrypt } from '../../store/reencrypt.ts'
import type { Store } from '../../store/store.ts'
import type { Maintain } from '../deps.ts'
import type { Applier } from '../log/applier.ts'

export class ReplicaEncryption {
  readonly #store: Store
  readonly #applier: Applier
  readonly #maintain: Maintain

  constructor(store: Store, applier: Applier, maintain: Maintain) {
    this.#store = store
    this.#applier = applier
    this.#maintain = maintain
  }

  /** It is undefined if the store is not encrypted. */
  get state(): EncryptionState | undefined {
    return this.#store.encryption.state
  }

  get hasNewKey(): boolean {
    return this.#store.encryption.hasNewKey
  }

  get progress(): EncryptionProgress | undefined {
    if (!this.state) return undefined
    const { keys, phase, cursor } = this.state
    const { items, epoch } = this.#applier.state
    const share = phase === 'rows' ? Math.min(1, (cursor?.rows ?? 0) / (items || 1)) : 1
    return { keyId: keys.keyId, phase, share, epoch }
  }

  /** Encrypts the next rows with the current key. Returns their bytes, or undefined if the replica is closed. */
  rewritePage(): Promise<number | undefined> {
    return this.#maintain(loadPageToReencrypt)
  }

  /** Compacts the store, which leaves no byte of the rows that were rewritten. */
  rewriteFiles(): Promise<void> {
    return this.#store.compact(true)
  }

  /** Ends the phase `file` of `state`, whose files must have been rewritten, unless there is new work. */
  async endFilePhase(state: EncryptionState): Promise<void> {
    await this.#maintain(
      async ({ encryption }) =>
        () =>
          encryption.advance(state, 'log', this.#applier.state.position),
    )
  }

  /** Ends the phase `log` of `state`, unless a newer key or a late entry has added work. */
  async finish(state: EncryptionState): Promise<void> {
    await this.#maintain(
      async ({ encryption }) =>
        () =>
          encryption.advance(state, 'done'),
    )
  }
}
