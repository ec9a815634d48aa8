/**
 * Applies log entries to the store. The position, its hash and the rows change in one transaction.
 *
 * INV-R1  An entry is applied only if it follows the last applied one and names its hash. Otherwise the replica stops.
 */

import type { Signal } from '../../../base/async/signal.ts'
import { type Clock, systemClock } from '../../../base/clock.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import { InvariantViolation, invariant } from '../../../base/invariant.ts'
import { SHORTEST_CALL_MS } from '../../../base/network/network-timeouts.ts'
import type { Cipher } from '../../../ports/encryption/data-key.ts'
import { KeyUnavailable } from '../../../ports/encryption/errors.ts'
import { chainHash } from '../../../ports/log/chain.ts'
import type { LoggedEntry, Position } from '../../../ports/log/log.ts'
import { applyEntry, SCHEMA } from '../../partition/apply.ts'
import { decodeEntry, type Entry, entryKeyId } from '../../partition/entry.ts'
import { type PartitionSchema, unlockedSchema } from '../../partition/schema.ts'
import { touchedBy } from '../../partition/touched.ts'
import { stalledError } from '../../store/failure.ts'
import type { AppliedState } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import { loadTouched } from '../../store/touched-rows.ts'
import { NotLeading } from '../errors.ts'

export type ApplicableEntry = { position: number; bytes: Uint8Array; entry: Entry }

export type WaitOptions = {
  signal?: Signal
  /** This receives a failure instead of the promise, and in the same turn. */
  onError?(error: Error): void
  /** Waits for a slow disk without a limit, because no request or leadership depends on the entries yet. */
  waitsForDisk?: boolean
}

/** A callback for one position. The `chain` of its state still belongs to an earlier entry. */
type Observer = { position: Position; take(state: Readonly<AppliedState>): void }

const RETRY_MS = 10
/** This is below the RPC deadline of ten seconds, so that logged writes are answered before their callers give up. */
const TIMEOUT_MS = 5000
invariant(TIMEOUT_MS < SHORTEST_CALL_MS, 'a logged write must be answered before its caller gives up')
/** A retry that comes this late shows that the process did not run. That time is not blamed on the disk. */
const STARVED_MS = 250

/** An entry names another predecessor than the one that was applied. */
export class BrokenChain extends InvariantViolation {}

export class Applier {
  /** Is called with the entries that a partition of a vector index has applied. */
  onVectors: (entries: ApplicableEntry[]) => void = () => {}
  /** Is called right after an entry that begins or ends a fork, before the next one is applied. */
  onFork: (schema: PartitionSchema, before: PartitionSchema | undefined) => void = () => {}
  readonly #clock: Clock
  #isStalled = false
  /** The last entry that a leader may have acknowledged from the log alone, after its store had failed. */
  #owed: Position = 0
  readonly #store: Store
  #state: AppliedState
  #schema: PartitionSchema | undefined
  readonly #observers = new Set<Observer>()
  /** The entries whose rows are being loaded, and with null those whose rows have been loaded. */
  readonly #loads = new WeakMap<Entry, Promise<unknown> | null>()

  constructor(store: Store, clock: Clock = systemClock) {
    store.loader.access = { clock, refusal: message => new NotLeading(message) }
    store.keyspace.committer = () => store.commit()
    this.#clock = clock
    this.#store = store
    this.#state = store.reader.state()
    const stored = store.reader.document<PartitionSchema>(SCHEMA)
    this.#schema = stored && unlockedSchema(stored, store.encryption)
  }

  get state(): Readonly<AppliedState> {
    return this.#state
  }

  /** The cipher of the partition's entries, if its table is encrypted. */
  get cipher(): Cipher | undefined {
    return this.#store.encryption.cipher
  }

  /** Whether the last wait for the disk timed out. */
  get isStalled(): boolean {
    return this.#isStalled
  }

  /** Whether the store lacks entries that this replica may have acknowledged as the leader. */
  get owesEntries(): boolean {
    return this.#state.position < this.#owed
  }

  /** Notes that the entries up to `position` may be acknowledged, although the store does not take them now. */
  owe(position: Position): void {
    this.#owed = Math.max(this.#owed, position)
  }

  /** Whether the store takes changes now. It does not while too many are waiting for a commit, here or in the process. */
  get #isReady(): boolean {
    const { keyspace } = this.#store
    return !keyspace.isOverfull && !keyspace.database.isBusy && !keyspace.database.layers?.isExhausted
  }

  /**
   * Runs `work`, which applies `entries`, as soon as the rows that they read are in memory and the store takes changes.
   * Errors: as `apply`; those of a commit; a wait that lasts too long.
   */
  async whenReady(entries: ApplicableEntry[], work: () => void, options: WaitOptions = {}): Promise<void> {
    const { signal, onError, waitsForDisk } = options
    const { keyspace } = this.#store
    const { database } = keyspace
    let deadline: number | undefined
    try {
      let awaited: Promise<unknown> | undefined = this.#loadAll(entries)
      while (!signal?.aborted) {
        if (!awaited && this.#isReady) return work()
        awaited ??= keyspace.isOverfull ? this.#store.commit() : undefined
        const commits = database.layers?.commits
        const waitsForOthers = !awaited && !database.isBusy
        database.layers?.relieve()
        deadline ??= this.#clock.monotonic() + TIMEOUT_MS
        const waitedFrom = this.#clock.monotonic()
        if (await this.#waitBriefly(awaited)) awaited = undefined
        const now = this.#clock.monotonic()
        // The disk is not stalled while it serves the other partitions that this one is waiting for.
        if (waitsForOthers && database.layers?.commits !== commits) deadline = now + TIMEOUT_MS
        else if (database.holdup === 'queue') deadline += now - waitedFrom
        else if (now - waitedFrom > STARVED_MS) deadline += now - waitedFrom - RETRY_MS
        if (now >= deadline && !waitsForDisk && (awaited || !this.#isReady)) throw this.#stalled()
      }
    } catch (error) {
      if (!onError) throw error
      onError(error as Error)
    }
  }

  /** Starts to load the rows of an entry that is being logged. */
  expect(entry: ApplicableEntry): void {
    void this.#load(entry)
  }

  #loadAll(entries: ApplicableEntry[]): Promise<unknown> | undefined {
    const loads = entries.flatMap(entry => this.#load(entry) ?? [])
    return loads.length > 0 ? Promise.all(loads) : undefined
  }

  #load({ entry }: ApplicableEntry): Promise<unknown> | null | undefined {
    if (this.#loads.has(entry)) return this.#loads.get(entry)
    const touched = touchedBy(entry, this.#schema)
    if (touched.length === 0) return undefined
    const loading = loadTouched(this.#store, touched)?.then(() => this.#loads.set(entry, null)) ?? null
    this.#loads.set(entry, loading)
    return loading
  }

  /** Waits for `event` or the next retry, and returns whether the event came first. Errors: those of `event`. */
  #waitBriefly(event: Promise<unknown> | undefined): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const cancel = this.#clock.after(RETRY_MS, () => resolve(false))
      void event?.then(() => resolve(true), reject).finally(cancel)
    })
  }

  #stalled(): Error {
    this.#isStalled = true
    const { path, keyspace } = this.#store
    const isWriteStall = keyspace.database.holdup === 'compaction'
    const reason = isWriteStall ? 'RocksDB holds back writes until its compactions catch up' : 'its disk is stalled'
    return stalledError(`${path} cannot be written: ${reason}`)
  }

  /** The applied schema, which is undefined before the first schema entry. */
  get schema(): PartitionSchema | undefined {
    return this.#schema
  }

  /**
   * Applies entries. Call it within `whenReady`. After an error the state is unchanged, or ends at a schema entry.
   * Errors: InvariantViolation if they do not continue the state; those of reading the store.
   */
  apply(entries: ApplicableEntry[]): void {
    const before = this.#schema
    const at = entries.findIndex(({ entry }) => entry.kind === 'schema' && entry.schema.fork?.id !== before?.fork?.id)
    if (at < 0) this.#applyAtomically(entries)
    else this.#applyAtomically(entries.slice(0, at + 1), () => this.onFork(this.#schema!, before))
    if (at >= 0 && at + 1 < entries.length) this.apply(entries.slice(at + 1))
  }

  /** `applied` is called before a commit can begin. */
  #applyAtomically(entries: ApplicableEntry[], applied?: () => void): void {
    const { writer, encryption, tail } = this.#store
    const chain = this.#check(entries)
    const state = { ...this.#state }
    let schema = this.#schema
    writer.transaction(() => {
      for (const { position, bytes, entry } of entries) {
        applyEntry(writer, state, entry, bytes, schema)
        if (encryption.state) encryption.noteEntry(position, entryKeyId(bytes))
        state.position = position
        if (entry.kind === 'schema') schema = unlockedSchema(entry.schema, encryption)
        if (this.#observers.size > 0) this.#notifyObservers(state)
      }
      state.chain = chain
      writer.saveState(state)
    })
    if (tail) for (const { position, bytes } of entries) tail.add(position, bytes)
    this.#state = state
    this.#schema = schema
    this.#isStalled = false
    applied?.()
    if (schema?.index?.vector) this.onVectors(entries)
    this.#commitIfFull()
    this.#store.keyspace.database.layers?.relieve()
  }

  /** After a failure, the node's checkpoint task repeats the commit and reports its error. */
  #commitIfFull(): void {
    const { keyspace, loader } = this.#store
    if (!keyspace.isFull || keyspace.isCommitting || keyspace.failure || loader.isClosed) return
    this.#store.commit().then(
      () => this.#commitIfFull(),
      () => {},
    )
  }

  /** Calls `take`, which must not throw, right after the entry at `position` is applied. Returns a cancel function. */
  observe(position: Position, take: Observer['take']): () => void {
    const observer = { position, take }
    this.#observers.add(observer)
    return () => void this.#observers.delete(observer)
  }

  #notifyObservers(state: Readonly<AppliedState>): void {
    for (const { position, take } of this.#observers) if (position === state.position) take(state)
  }

  /** Checks INV-R1 before anything is changed, and returns the hash of the last entry. */
  #check(entries: ApplicableEntry[]): string {
    const { path } = this.#store
    let { position: last, chain } = this.#state
    for (const { position, bytes, entry } of entries) {
      invariant(position === last + 1, `${path}: entry ${position} came after ${last}`)
      if (entry.previous !== chain)
        throw new BrokenChain(`${path}: entry ${position} does not continue what is applied`)
      last = position
      chain = chainHash(bytes)
    }
    return chain
  }

  /** Applies entries that were read from the log. Returns false if they would have to wait. Errors: as `apply`. */
  tryReplay(logged: LoggedEntry[]): boolean {
    const entries = this.#decodeAll(logged)
    if (this.#loadAll(entries) || !this.#isReady) return false
    this.apply(entries)
    return true
  }

  /** Replays the entries when the store is ready, unless they have been applied in the meantime. */
  async replayNext(logged: LoggedEntry[], options?: WaitOptions): Promise<void> {
    const entries = this.#decodeAll(logged)
    const apply = () => {
      if (entries[0]?.position === this.#state.position + 1) this.apply(entries)
    }
    await this.whenReady(entries, apply, options)
  }

  #decodeAll(logged: LoggedEntry[]): ApplicableEntry[] {
    return logged.map(({ position, bytes }) => ({ position, bytes, entry: this.#decode(position, bytes) }))
  }

  #decode(position: Position, bytes: Uint8Array): Entry {
    try {
      return decodeEntry(bytes, this.#store.maxFormat, this.cipher)
    } catch (error) {
      if (error instanceof FatalError || error instanceof KeyUnavailable) throw error
      throw new InvariantViolation(`entry ${position} cannot be read: ${(error as Error).message}`)
    }
  }
}
