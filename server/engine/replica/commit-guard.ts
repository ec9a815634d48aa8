/**
 * Keeps changes of a file from waiting for the disk on the request thread. Entries wait until their pages are in
 * memory, and commits until the disk has answered a probe. See engine/store/README.md.
 */
import type { Entry } from '../partition/entry.ts'
import type { PartitionSchema } from '../partition/schema.ts'
import { isBulk, touchedBy } from '../partition/touched.ts'
import type { Checkpointer } from '../store/checkpointer.ts'
import type { Store } from '../store/store.ts'

export type ApplicableEntry = { position: number; bytes: Uint8Array; entry: Entry }

/** While a commit waits for its probe, the transaction may grow to this multiple of its usual size. */
const MAX_FULLNESS = 4

export class CommitGuard {
  readonly #store: Store
  readonly #threads: Checkpointer
  /** The entries whose pages are being read, and with null those whose pages have been read. */
  readonly #loads = new WeakMap<Entry, Promise<unknown> | null>()

  constructor(store: Store, threads: Checkpointer) {
    this.#store = store
    this.#threads = threads
    store.writer.commitsWhenFull = !threads.disk
  }

  /** Whether applying entries without `load` may wait for the disk. */
  get mayWait(): boolean {
    return this.#store.loader.isCold
  }

  /** Whether the open transaction should be committed. */
  get isFull(): boolean {
    return this.#threads.disk !== undefined && this.#store.writer.fullness > 1
  }

  /** Whether the open transaction must be committed before anything else is applied. */
  get isOverfull(): boolean {
    return this.isFull && this.#store.writer.fullness > MAX_FULLNESS
  }

  /** Resolves when the disk takes writes. Await it right before a commit. Returns undefined if none would write. */
  writable(): Promise<void> | undefined {
    return this.#store.writer.isOpen ? this.#threads.disk?.probe(this.#store.path) : undefined
  }

  /**
   * Resolves when the pages of the entries are in memory, or returns undefined if they are. It never rejects. `schema`
   * is the applied schema.
   */
  load(entries: ApplicableEntry[], schema: PartitionSchema | undefined): Promise<unknown> | undefined {
    if (!this.#threads.disk) return undefined
    const loads = entries.flatMap(entry => this.#load(entry, schema) ?? [])
    return loads.length > 0 ? Promise.all(loads) : undefined
  }

  #load({ entry, bytes }: ApplicableEntry, schema: PartitionSchema | undefined): Promise<unknown> | null | undefined {
    if (this.#loads.has(entry)) return this.#loads.get(entry)
    const load = this.#store.writePages.load(() => touchedBy(entry, schema), isBulk(entry), bytes.length)
    if (!load) return undefined
    const noted = load.then(() => this.#loads.set(entry, null))
    this.#loads.set(entry, noted)
    return noted
  }
}
