/**
 * The metadata of a process that is its whole cluster. It is read from memory and stored in one SQLite file, whose
 * exclusive lock keeps other processes out of the data folder. Leases end with the process, so leased keys are not
 * stored.
 */

import type { Random } from '../../../base/random.ts'
import {
  type Commit,
  type Lease,
  LeaseLost,
  type Metadata,
  type MetadataChange,
  type MetadataEntry,
} from '../metadata.ts'
import { MetadataFile } from './file.ts'

type Watcher = { prefix: string; listener: (changes: MetadataChange[]) => void }

export class LocalMetadata implements Metadata {
  /** Resolves when the file is locked and read. Errors: FatalError if it is in use, unreadable or too new. */
  readonly opened: Promise<void>
  readonly #file: MetadataFile | undefined
  readonly #random: Random
  readonly #entries = new Map<string, MetadataEntry>()
  readonly #leased = new Map<string, Set<string>>()
  readonly #watchers = new Set<Watcher>()
  #version = 0
  #isLoaded: boolean
  #lastChange: Promise<unknown>

  /** With the path `:memory:`, nothing is stored. */
  constructor(path: string, random: Random) {
    this.#random = random
    this.#file = path === ':memory:' ? undefined : new MetadataFile(path)
    this.#isLoaded = !this.#file
    this.opened = this.#load()
    // Whoever awaits `opened` gets the error.
    this.#lastChange = this.opened.catch(() => {})
  }

  async #load(): Promise<void> {
    if (!this.#file) return
    const { entries, version } = await this.#file.open()
    for (const entry of entries) this.#entries.set(entry.key, entry)
    this.#version = version
    this.#isLoaded = true
  }

  async get(key: string): Promise<MetadataEntry | undefined> {
    if (!this.#isLoaded) await this.opened
    return this.#entries.get(key)
  }

  async list(prefix: string): Promise<MetadataEntry[]> {
    if (!this.#isLoaded) await this.opened
    return this.#list(prefix)
  }

  #list(prefix: string): MetadataEntry[] {
    const found = [...this.#entries.values()].filter(entry => entry.key.startsWith(prefix))
    return found.sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  commit(commit: Commit): Promise<boolean> {
    return this.#inOrder(() => this.#commit(commit))
  }

  async #commit({ guards, puts = [], deletes = [] }: Commit): Promise<boolean> {
    if (!this.#isLoaded) await this.opened
    for (const { lease } of puts)
      if (lease && !this.#leased.has(lease.id)) throw new LeaseLost(`lease ${lease.id} is over`)
    for (const guard of guards) if ((this.#entries.get(guard.key)?.version ?? 0) !== guard.version) return false
    const version = this.#version + 1
    const durable = puts.filter(put => !put.lease)
    const gone = [...deletes, ...puts.filter(put => put.lease).map(put => put.key)].filter(key => this.#isDurable(key))
    if (this.#file && durable.length + gone.length > 0) await this.#file.write(durable, gone, version)
    this.#version = version
    const changes: MetadataChange[] = []
    for (const { key, value, lease } of puts) {
      const entry = { key, value, version }
      this.#entries.set(key, entry)
      this.#unbind(key)
      if (lease) this.#leased.get(lease.id)!.add(key)
      changes.push({ key, entry })
    }
    for (const key of deletes) {
      this.#unbind(key)
      if (this.#entries.delete(key)) changes.push({ key, entry: undefined })
    }
    this.#notify(changes)
    return true
  }

  async watch(prefix: string, listener: Watcher['listener']): Promise<() => void> {
    if (!this.#isLoaded) await this.opened
    // There is no await between registering and listing, so no change is missed.
    const watcher = { prefix, listener }
    this.#watchers.add(watcher)
    listener(this.#list(prefix).map(entry => ({ key: entry.key, entry })))
    return () => this.#watchers.delete(watcher)
  }

  async lease(): Promise<Lease> {
    const id = this.#random.uuid()
    const abort = new AbortController()
    this.#leased.set(id, new Set())
    const removeKeys = async () => {
      const keys = [...(this.#leased.get(id) ?? [])]
      this.#leased.delete(id)
      const changes = keys.filter(key => this.#entries.delete(key)).map(key => ({ key, entry: undefined }))
      this.#notify(changes)
    }
    const revoke = () => {
      abort.abort()
      return this.#inOrder(removeKeys)
    }
    return { id, lost: abort.signal, validUntil: () => (abort.signal.aborted ? 0 : Number.POSITIVE_INFINITY), revoke }
  }

  scrub(): Promise<void> {
    return this.#inOrder(async () => this.#file?.scrub())
  }

  async close(): Promise<void> {
    this.#watchers.clear()
    await this.#inOrder(async () => this.#file?.close())
  }

  /** Runs changes one at a time, so that guards and leases still hold when the file has been written. */
  #inOrder<T>(change: () => Promise<T>): Promise<T> {
    if (!this.#file) return change()
    const result = this.#lastChange.then(change)
    // The caller gets the error, and the next change only waits for its turn.
    this.#lastChange = result.catch(() => {})
    return result
  }

  #isDurable(key: string): boolean {
    if (!this.#entries.has(key)) return false
    for (const keys of this.#leased.values()) if (keys.has(key)) return false
    return true
  }

  #unbind(key: string): void {
    for (const keys of this.#leased.values()) keys.delete(key)
  }

  #notify(changes: MetadataChange[]): void {
    for (const watcher of this.#watchers) {
      const seen = changes.filter(change => change.key.startsWith(watcher.prefix))
      // Listeners run after the commit, because they may commit too.
      if (seen.length > 0) queueMicrotask(() => this.#watchers.has(watcher) && watcher.listener(seen))
    }
  }
}
