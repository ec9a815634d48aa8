/**
 * Caches the objects of one kind with the library's informers, one for each watched namespace. It adds what they lack:
 * a restart after errors, a stop at any moment, a periodic resync, and the operator's own writes.
 */
import { type KubernetesObject, ListWatch, type Watch } from '@kubernetes/client-node'
import { type Clock, sleep } from '../../server/base/clock.ts'
import type { Logger } from '../../server/base/logger.ts'
import type { KubeClient, Selection } from './client.ts'
import { isRefused } from './errors.ts'
import { type Kind, keyOf, partsOf, pathOf } from './kinds.ts'
import type { KubeObject } from './objects.ts'

const FIRST_DELAY_MS = 250
const MAX_DELAY_MS = 15_000
/** A new role binding gets this long to take effect. */
const REFUSED_MS = 30_000
/**
 * The library drops a watch after 30 quiet seconds. One that the server ends earlier gets a last bookmark, without which
 * changes of other objects would expire its version and force a list.
 */
const BOOKMARKS = { allowWatchBookmarks: true, timeoutSeconds: 25 }

export type CacheDeps = { client: KubeClient; clock: Clock; logger: Logger }

export type CacheOptions = {
  selection?: Selection
  /** The namespaces to watch; all if undefined. */
  namespaces?: string[]
  /** The interval at which listeners are notified of all objects. */
  resyncMs?: number
}

export class Cache<T extends KubeObject> {
  readonly #deps: CacheDeps
  readonly kind: Kind<T>
  readonly #options: CacheOptions
  /** The informers by namespace. One for all namespaces has the key undefined. */
  readonly #informers = new Map<string | undefined, ListWatch<KubernetesObject>>()
  /** The responses to writes that the informers have not seen yet. */
  readonly #written = new Map<string, T>()
  readonly #listeners: ((key: string) => void)[] = []
  readonly #ended = new AbortController()
  #cancelResync = () => {}

  constructor(deps: CacheDeps, kind: Kind<T>, options: CacheOptions = {}) {
    this.#deps = deps
    this.kind = kind
    this.#options = options
  }

  /** Called with the key of whatever was added, has changed or is gone, after the cache has it. */
  listen(listener: (key: string) => void): void {
    this.#listeners.push(listener)
  }

  get(key: string): T | undefined {
    const [namespace, name] = partsOf(key)
    return this.#written.get(key) ?? (this.#informerOf(namespace)?.get(name, namespace) as T | undefined)
  }

  /** Returns the objects of one namespace, or of all. */
  list(namespace?: string): T[] {
    const seen = [...this.#informers.values()].flatMap(informer => informer.list(namespace)) as T[]
    const written = this.#writtenIn(namespace)
    if (written.length === 0) return seen
    return [...new Map([...seen, ...written].map(object => [keyOf(object), object])).values()]
  }

  /** Stores the response of a write, so that the next reconciliation sees it before the watch does. */
  put(object: T): void {
    const key = keyOf(object)
    const reached = this.#informerOf(object.metadata.namespace)?.latestResourceVersion()
    const known = this.get(key)?.metadata.resourceVersion
    if (isAfter(object, reached) && isAfter(object, known)) this.#written.set(key, slim(object))
  }

  /**
   * Resolves when every namespace has been listed. If one of several namespaces stays forbidden, it is not awaited,
   * because deleting a namespace also deletes its role binding.
   */
  async start(): Promise<void> {
    const { namespaces = [undefined] } = this.#options
    await Promise.all(namespaces.map(namespace => new Promise<void>(listed => this.#inform(namespace, listed))))
    this.#resync()
  }

  async stop(): Promise<void> {
    this.#ended.abort()
    this.#cancelResync()
    for (const informer of this.#informers.values()) await informer.stop()
  }

  #inform(namespace: string | undefined, listed: () => void): void {
    const { client, clock, logger } = this.#deps
    const { selection = {}, namespaces = [] } = this.#options
    const { signal } = this.#ended
    const list = async () => {
      const { items, resourceVersion } = await client.list(this.kind, { ...selection, namespace })
      return { items: items as KubernetesObject[], metadata: { resourceVersion } }
    }
    const watch: Watch['watch'] = async (path, query, ...callbacks) => {
      // An object that was written and then deleted between two watches causes no event.
      for (const object of this.#writtenIn(namespace))
        if (!isAfter(object, String(query.resourceVersion))) this.#seen(object)
      listed()
      // An informer that is stopped while it lists or connects would keep its next watch.
      if (signal.aborted) return new AbortController()
      const request = await client.connection.watch(path, { ...query, ...BOOKMARKS }, ...callbacks)
      if (signal.aborted) request.abort()
      return request
    }
    // The informer would wait for up to 30 seconds after watches that ended without an event.
    const delayFn = (ms: number) => sleep(clock, Math.min(ms, 1000), signal)
    const [path, { labels, fields }] = [pathOf(this.kind, namespace), selection]
    const informer = new ListWatch(path, { watch } as Watch, list, false, labels, fields, { delayFn })
    this.#informers.set(namespace, informer)

    const started = clock.monotonic()
    let [began, rest] = [started, FIRST_DELAY_MS]
    const run = () => {
      began = clock.monotonic()
      if (!signal.aborted) informer.start().catch(restart)
    }
    const restart = (err: unknown) => {
      if (signal.aborted) return
      logger.warn({ err, kind: this.kind.kind, namespace }, 'a watch failed; reconnecting')
      if (namespaces.length > 1 && isRefused(err) && clock.monotonic() - started > REFUSED_MS) listed()
      rest = clock.monotonic() - began > MAX_DELAY_MS ? FIRST_DELAY_MS : Math.min(rest * 2, MAX_DELAY_MS)
      void sleep(clock, rest * (0.5 + Math.random() / 2), signal).then(run)
    }
    informer.on('change', object => this.#seen(slim(object as T)))
    informer.on('error', restart)
    signal.addEventListener('abort', listed)
    if (signal.aborted) listed()
    run()
  }

  #informerOf(namespace: string | undefined): ListWatch<KubernetesObject> | undefined {
    return this.#informers.get(namespace) ?? this.#informers.get(undefined)
  }

  #writtenIn(namespace: string | undefined): T[] {
    return [...this.#written.values()].filter(({ metadata }) => [undefined, metadata.namespace].includes(namespace))
  }

  /** Called when an informer has reached this version of an object. */
  #seen(object: T): void {
    const key = keyOf(object)
    const written = this.#written.get(key)
    if (written && !isAfter(written, object.metadata.resourceVersion)) this.#written.delete(key)
    if (!this.#ended.signal.aborted) for (const listener of this.#listeners) listener(key)
  }

  #resync(): void {
    if (this.#ended.signal.aborted) return
    this.#cancelResync = this.#deps.clock.after(this.#options.resyncMs ?? 600_000, () => {
      for (const key of this.list().map(keyOf)) for (const listener of this.#listeners) listener(key)
      this.#resync()
    })
  }
}

/** Drops `managedFields`, which is about half of an object's size. */
function slim<T extends KubeObject>(object: T): T {
  delete (object.metadata as { managedFields?: unknown }).managedFields
  return object
}

/** Resource versions of one kind are ordered. Kubernetes 1.35 guarantees it; earlier, they are etcd revisions too. */
function isAfter({ metadata }: KubeObject, version: string | undefined): boolean {
  return BigInt(metadata.resourceVersion ?? 0) > BigInt(version ?? 0)
}
