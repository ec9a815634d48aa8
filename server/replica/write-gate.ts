/**
 * Keeps changes of a file from waiting for the disk on the request thread. A thread rehearses entries whose pages may
 * be uncached, and probes the disk before each commit. See store/README.md.
 */
import { applyEntry } from '../partition/apply.ts'
import type { Entry } from '../partition/entry.ts'
import type { PartitionSchema } from '../partition/schema.ts'
import type { Checkpointer } from '../store/checkpointer.ts'
import { recordStatements } from '../store/rehearsal.ts'
import type { AppliedState } from '../store/rows.ts'
import type { Store } from '../store/store.ts'
import type { Query } from '../store/thread-methods.ts'

export type ApplicableEntry = { position: number; bytes: Uint8Array; entry: Entry }

/** While a commit waits for its probe, the transaction may grow to this multiple of its usual size. */
const MAX_FULLNESS = 4

export class WriteGate {
  readonly #store: Store
  readonly #threads: Checkpointer
  #rehearsal: Promise<void> | undefined
  #isClosed = false

  constructor(store: Store, threads: Checkpointer) {
    this.#store = store
    this.#threads = threads
    store.writer.commitsWhenFull = !threads.disk
  }

  /** The running rehearsal, which holds the file's write lock. It never rejects. */
  get rehearsal(): Promise<void> | undefined {
    return this.#rehearsal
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

  needsRehearsal(entries: ApplicableEntry[]): boolean {
    if (!this.#threads.disk || entries.length === 0) return false
    return this.#store.connection.slowReads.isCold || (entries.some(isBulk) && this.#store.isLarge)
  }

  /** Starts a rehearsal of the entries that follow `applied`. No transaction or other rehearsal may be open. */
  rehearse(entries: ApplicableEntry[], applied: AppliedState, appliedSchema: PartitionSchema | undefined): void {
    if (this.#isClosed) return
    const { encryption, tail } = this.#store
    const queries = recordStatements(encryption.cipher !== undefined, writer => {
      const state = { ...applied }
      let schema = appliedSchema
      for (const { position, bytes, entry } of entries) {
        applyEntry(writer, state, entry, bytes, schema)
        state.position = position
        if (entry.kind === 'schema') schema = entry.schema
      }
      writer.saveState(state)
    })
    // Applying the entries meets the same errors and reports them.
    this.#rehearsal = this.#run(queries.concat(tail?.statementsFor(entries) ?? []))
      .catch(() => {})
      .finally(() => (this.#rehearsal = undefined))
  }

  async #run(queries: Query[]): Promise<void> {
    const { path, connection } = this.#store
    connection.slowReads.observePrefetch(await this.#threads.disk!.rehearse(path, queries))
    // A checkpoint has copied the whole WAL meanwhile, so the next commit would restart it and sync its header.
    if (!this.#isClosed && this.#store.unsaved().uncopied === 0) await this.#threads.restartWal(path, false)
  }

  /** Prevents further rehearsals and returns the running one. */
  close(): Promise<void> | undefined {
    this.#isClosed = true
    return this.#rehearsal
  }
}

/** Whether an entry may change many rows that no request has used lately. A schema can clear the TTL index. */
function isBulk({ entry }: ApplicableEntry): boolean {
  if (entry.kind === 'write') return entry.steps?.some(({ kind }) => kind === 'forget') === true
  return entry.kind === 'trim' || entry.kind === 'expiries' || entry.kind === 'schema'
}
