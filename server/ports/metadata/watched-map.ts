import type { Metadata, MetadataChange, MetadataEntry } from './metadata.ts'

/** A change of one value. `name` is the metadata key without the map's prefix. */
export type MapChange<V> = { name: string; value: V | undefined; previous: V | undefined }

/**
 * A cache of the metadata under one prefix, by key without the prefix. It can lag behind the metadata, so a commit
 * that depends on a cached value needs a guard.
 */
export class WatchedMap<V> extends Map<string, V> {
  readonly #prefix: string
  readonly #parse: (entry: MetadataEntry) => V | undefined
  #watch: { cancel(): void } | undefined

  /** `parse` returns undefined for entries that the map should leave out. By default, values are parsed as JSON. */
  constructor(prefix: string, parse: (entry: MetadataEntry) => V | undefined = ({ value }) => JSON.parse(value)) {
    super()
    this.#prefix = prefix
    this.#parse = parse
  }

  /**
   * Fills the map and keeps it up to date. `onChange` is called after the first listing and after each later batch of
   * changes. The promise resolves when the map is filled.
   */
  async start(metadata: Pick<Metadata, 'watch'>, onChange?: (changes: MapChange<V>[]) => void): Promise<void> {
    this.stop()
    this.clear()
    const watch = { cancel() {} }
    this.#watch = watch
    watch.cancel = await metadata.watch(this.#prefix, changes => {
      if (this.#watch !== watch) return
      const applied = changes.map(change => this.#apply(change))
      onChange?.(applied)
    })
    if (this.#watch !== watch) watch.cancel()
  }

  /** Ends the watch, even if `start` has not resolved yet. The map keeps its last values. */
  stop(): void {
    this.#watch?.cancel()
    this.#watch = undefined
  }

  /** Fills the map once, without a watch. Errors: MetadataUnavailable. */
  async load(metadata: Pick<Metadata, 'list'>): Promise<void> {
    const entries = await metadata.list(this.#prefix)
    this.clear()
    for (const entry of entries) this.#apply({ key: entry.key, entry })
  }

  #apply({ key, entry }: MetadataChange): MapChange<V> {
    const name = key.slice(this.#prefix.length)
    const previous = this.get(name)
    const value = entry && this.#parse(entry)
    if (value === undefined) this.delete(name)
    else this.set(name, value)
    return { name, value, previous }
  }
}
