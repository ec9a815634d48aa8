/** Metadata in memory that answers through the loop, and counts what is written. */
import type { Commit, Metadata, MetadataChange, MetadataEntry } from '../../server/ports/metadata/metadata.ts'
import type { Loop } from './loop.ts'

/** The writes of one commit, or of the nodes in one step. */
export type Write = { at: number; owner: string; keys: number; bytes: number }

type Watcher = { prefix: string; owner: string; listener(changes: MetadataChange[]): void }

export class Etcd {
  readonly writes: Write[] = []
  readonly #loop: Loop
  /** The entries by the first part of their key. */
  readonly #kinds = new Map<string, Map<string, MetadataEntry>>()
  readonly #watchers = new Set<Watcher>()
  #revision = 0

  constructor(loop: Loop) {
    this.#loop = loop
  }

  get storedBytes(): number {
    return this.#kinds
      .values()
      .flatMap(entries => entries.values())
      .reduce((sum, entry) => sum + bytesOf(entry), 0)
  }

  /** Returns the metadata as one task sees it. */
  viewOf(owner: string): Metadata {
    const later = <T>(answer: () => T) => this.#loop.answer(owner).then(answer)
    return {
      get: key => later(() => this.#kindOf(key).get(key)),
      list: prefix => later(() => this.#list(prefix)),
      commit: commit => later(() => this.commit(owner, commit)),
      watch: (prefix, listener) =>
        later(() => {
          const watcher = { prefix, owner, listener }
          this.#watchers.add(watcher)
          listener(this.#list(prefix).map(entry => ({ key: entry.key, entry })))
          return () => void this.#watchers.delete(watcher)
        }),
      lease: () => Promise.reject(new Error('the model has no leases')),
      close: async () => {},
    }
  }

  commit(owner: string, { guards, puts = [], deletes = [] }: Commit): boolean {
    if (guards.some(({ key, version }) => (this.#kindOf(key).get(key)?.version ?? 0) !== version)) return false
    const version = ++this.#revision
    const changes: MetadataChange[] = [
      ...puts.map(({ key, value }) => ({ key, entry: { key, value, version } })),
      ...deletes.map(key => ({ key, entry: undefined })),
    ]
    for (const { key, entry } of changes) entry ? this.#kindOf(key).set(key, entry) : this.#kindOf(key).delete(key)
    const bytes = changes.reduce((sum, { key, entry }) => sum + (entry ? bytesOf(entry) : key.length), 0)
    this.writes.push({ at: this.#loop.now, owner, keys: changes.length, bytes })
    for (const watcher of this.#watchers) {
      const own = changes.filter(({ key }) => key.startsWith(watcher.prefix))
      if (own.length > 0) void this.#loop.answer(watcher.owner).then(() => watcher.listener(own))
    }
    return true
  }

  #list(prefix: string): MetadataEntry[] {
    const entries = [...this.#kindOf(prefix).values()].filter(({ key }) => key.startsWith(prefix))
    return entries.sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  #kindOf(key: string): Map<string, MetadataEntry> {
    const kind = key.split('/', 1)[0]!
    if (!this.#kinds.has(kind)) this.#kinds.set(kind, new Map())
    return this.#kinds.get(kind)!
  }
}

function bytesOf({ key, value }: MetadataEntry): number {
  return key.length + value.length
}
