/**
 * A compacted copy of a replica's file, which is to replace that file. SQLite leaves old cells in free pages and in the
 * gaps of used pages, so only a new file is certain to hold nothing but ciphertexts of the current key. A file
 * that was converted to a new layout is such a copy too.
 */
import { invariant } from '../../base/invariant.ts'
import type { PartitionLog } from '../../ports/log/log.ts'
import type { EncryptionState } from '../store/encryption.ts'
import type { Store } from '../store/store.ts'
import { Applier } from './applier.ts'
import type { ReplicaDeps } from './deps.ts'

const STEP_BYTES = 256 * 1024
/** The copy is checkpointed after this many steps, which bounds its WAL. */
const CHECKPOINT_STEPS = 16

export type CompactionDeps = Pick<ReplicaDeps, 'clock' | 'checkpointer'> & { log: PartitionLog; original: Applier }

export class CompactedCopy {
  readonly #store: Store
  readonly #applier: Applier
  readonly #deps: CompactionDeps
  readonly #copied: EncryptionState | undefined
  #closing: Promise<void> | undefined

  constructor(store: Store, deps: CompactionDeps) {
    this.#store = store
    this.#applier = new Applier(store, deps.clock, deps.checkpointer)
    this.#deps = deps
    this.#copied = store.encryption.state
  }

  /**
   * Applies the entries that the original has applied by now, and makes them durable. Returns the milliseconds that
   * applying took. `check` is called between steps, and may throw to end the work.
   */
  async catchUp(check?: () => Promise<void>): Promise<number> {
    const { log, original, clock } = this.#deps
    const { position: end, chain } = original.state
    const start = clock.monotonic()
    const isBehind = this.#applier.state.position < end
    for (let step = 1; this.#applier.state.position < end; step++) {
      await check?.()
      const entries = await log.read(this.#applier.state.position, STEP_BYTES)
      invariant(entries[0]?.position === this.#applier.state.position + 1, 'the log lacks entries that the copy needs')
      await this.#applier.replayNext(
        entries.filter(({ position }) => position <= end),
        { waitsForDisk: true },
      )
      if (step % CHECKPOINT_STEPS === 0) await this.#checkpoint()
      await new Promise<void>(resolve => clock.soon(resolve))
    }
    invariant(this.#applier.state.chain === chain, 'the copy has applied other entries than the original')
    const ms = clock.monotonic() - start
    if (isBehind) await this.#checkpoint()
    return ms
  }

  async #checkpoint(): Promise<void> {
    const { checkpointer } = this.#deps
    await this.#applier.guard.writable()
    this.#applier.commit()
    // Otherwise the next commit would restart the WAL, and sync its header on this thread.
    if (await checkpointer.checkpoint(this.#store.path)) await checkpointer.restartWal(this.#store.path, false)
  }

  /** Makes the copy equal to the closed original (INV-E6), and closes it. */
  async finish(): Promise<void> {
    await this.catchUp()
    const { writer, encryption } = this.#store
    const copied = this.#copied
    if (copied?.phase === 'file')
      writer.transaction(() => encryption.advance(copied, 'log', this.#applier.state.position))
    await this.close()
  }

  close(): Promise<void> {
    this.#closing ??= this.#deps.checkpointer.whileOpen(this.#store.path, () => this.#store.close())
    return this.#closing
  }
}
