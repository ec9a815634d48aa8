/**
 * One view of the metadata for all processes behind a port. The main process has one watch per prefix and passes each
 * change to its own caches and to the request processes in the same step.
 */
import type { EtcdSpace } from '../../ports/etcd/space.ts'
import type { Commit, Lease, Metadata, MetadataChange, MetadataEntry } from '../../ports/metadata/metadata.ts'
import type { Child } from './child.ts'
import type { ChannelToMain } from './protocol.ts'

type Listener = (changes: MetadataChange[], revision?: number) => void
type SharedWatch = {
  entries: Map<string, MetadataEntry>
  listeners: Set<Listener>
  users: number
  revision?: number
  started: Promise<() => void>
}

export class SharedMetadata implements Metadata {
  readonly #source: Metadata
  readonly #watches = new Map<string, SharedWatch>()
  readonly #deliveries = new Set<Promise<unknown>>()

  constructor(source: Metadata) {
    this.#source = source
  }

  /** Resolves when every request process has received the changes that the main process has seen, or has ended. */
  async synchronize(): Promise<void> {
    await Promise.all(this.#deliveries)
  }

  get(key: string): Promise<MetadataEntry | undefined> {
    return this.#source.get(key)
  }

  list(prefix: string): Promise<MetadataEntry[]> {
    return this.#source.list(prefix)
  }

  async commit(commit: Commit): Promise<boolean> {
    const isDone = await this.#source.commit(commit)
    await this.synchronize()
    return isDone
  }

  async watch(prefix: string, listener: Listener): Promise<() => void> {
    const watch = this.#watches.get(prefix) ?? this.#startWatch(prefix)
    watch.users += 1
    const cancel = await watch.started
    const own: Listener = (changes, revision) => listener(changes, revision)
    watch.listeners.add(own)
    own(
      [...watch.entries.keys()].sort().map(key => ({ key, entry: watch.entries.get(key) })),
      watch.revision,
    )
    return () => {
      if (!watch.listeners.delete(own) || --watch.users > 0) return
      this.#watches.delete(prefix)
      cancel()
    }
  }

  lease(): Promise<Lease> {
    return this.#source.lease()
  }

  async space(): Promise<EtcdSpace | undefined> {
    return this.#source.space?.()
  }

  isLost(): boolean {
    return this.#source.isLost?.() ?? false
  }

  /** The source is closed by whoever opened it. */
  async close(): Promise<void> {}

  offerTo({ channel, ended }: Child): void {
    const watches = new Map<number, Promise<() => void>>()
    const unwatch = (id: number) => {
      // A watch that failed to start has told its caller, and has nothing to cancel.
      watches.get(id)?.then(
        cancel => cancel(),
        () => {},
      )
      watches.delete(id)
    }
    channel.offer({
      get: key => this.get(key),
      list: prefix => this.list(prefix),
      commit: commit => this.commit(commit),
      space: () => this.space(),
      isLost: () => this.isLost(),
      synchronize: () => this.synchronize(),
      watch: async (id, prefix) => {
        watches.set(
          id,
          this.watch(prefix, changes => this.#track(channel.call('changed', id, changes))),
        )
        await watches.get(id)
      },
      unwatch,
    })
    void ended.then(() => {
      for (const id of watches.keys()) unwatch(id)
    })
  }

  #track(call: Promise<void>): void {
    // A child that has ended needs no more changes.
    const delivery: Promise<unknown> = call.catch(() => {}).then(() => this.#deliveries.delete(delivery))
    this.#deliveries.add(delivery)
  }

  #startWatch(prefix: string): SharedWatch {
    const entries = new Map<string, MetadataEntry>()
    const listeners = new Set<Listener>()
    const latest: { revision?: number } = {}
    const started = this.#source.watch(prefix, (changes, revision) => {
      latest.revision = revision
      for (const { key, entry } of changes) {
        if (entry) entries.set(key, entry)
        else entries.delete(key)
      }
      for (const listener of listeners) listener(changes, revision)
    })
    // Its users await `started`, and get the error.
    started.catch(() => this.#watches.delete(prefix))
    const watch = Object.assign(latest, { entries, listeners, users: 0, started })
    this.#watches.set(prefix, watch)
    return watch
  }
}

/** Returns the metadata as a request process sees it. */
export function metadataOfMain(channel: ChannelToMain): Metadata {
  const listeners = new Map<number, Listener>()
  let lastId = 0
  channel.offer({ changed: (id, changes) => void listeners.get(id)?.(changes) })
  return {
    get: key => channel.call('get', key),
    list: prefix => channel.call('list', prefix),
    commit: commit => channel.call('commit', commit),
    async watch(prefix, listener) {
      const id = ++lastId
      const cancel = () => {
        if (listeners.delete(id)) channel.notify('unwatch', id)
      }
      listeners.set(id, listener)
      await channel.call('watch', id, prefix).catch(error => {
        cancel()
        throw error
      })
      return cancel
    },
    space: () => channel.call('space'),
    lease: () => Promise.reject(new Error('a request process holds no lease')),
    close: async () => listeners.clear(),
  }
}
