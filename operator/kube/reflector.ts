/**
 * Caches the objects of one kind by listing and then watching them. A watch resumes where it ended; the list is
 * repeated only when the resource version has expired (410).
 */
import { type Clock, sleep } from '../../server/base/clock.ts'
import type { Logger } from '../../server/base/logger.ts'
import type { KubeClient, Selection } from './client.ts'
import { isGone, isNotFound, isRefused, KubeError } from './errors.ts'
import { type Kind, keyOf, partsOf } from './kinds.ts'
import type { KubeObject } from './objects.ts'

const FIRST_DELAY_MS = 250
const MAX_DELAY_MS = 15_000
/** A new role binding gets this long to take effect. */
const REFUSED_MS = 30_000

export type ReflectorDeps = { client: KubeClient; clock: Clock; logger: Logger }

export type ReflectorOptions = {
  selection?: Selection
  /** The namespaces to watch; all if undefined. */
  namespaces?: string[]
  /** The interval at which listeners are notified of all objects. */
  resyncMs?: number
  /** Whether `start` resolves even if the kind is not installed or not permitted. */
  isOptional?: boolean
}

export class Reflector<T extends KubeObject> {
  readonly #deps: ReflectorDeps
  readonly kind: Kind<T>
  readonly #selections: Selection[]
  readonly #resyncMs: number
  readonly #objects = new Map<string, T>()
  readonly #byNamespace = new Map<string, Map<string, T>>()
  readonly #isOptional: boolean
  readonly #listeners: ((key: string) => void)[] = []
  readonly #ended = new AbortController()
  readonly #running: Promise<void>[] = []
  #cancelResync = () => {}

  constructor(deps: ReflectorDeps, kind: Kind<T>, options: ReflectorOptions = {}) {
    const { selection, namespaces = [undefined], resyncMs = 600_000 } = options
    this.#deps = deps
    this.kind = kind
    this.#isOptional = options.isOptional ?? false
    this.#selections = namespaces.map(namespace => ({ ...selection, namespace }))
    this.#resyncMs = resyncMs
  }

  /** Called with the key of whatever was added, has changed or is gone, after the cache has it. */
  listen(listener: (key: string) => void): void {
    this.#listeners.push(listener)
  }

  get(key: string): T | undefined {
    return this.#objects.get(key)
  }

  /** Returns the objects of one namespace, or of all. */
  list(namespace?: string): T[] {
    return [...((namespace === undefined ? this.#objects : this.#byNamespace.get(namespace))?.values() ?? [])]
  }

  /** Stores the response of a write, so that the next reconciliation sees it before the watch does. */
  put(object: T): void {
    const key = keyOf(object)
    const known = this.#objects.get(key)
    if (known && versionOf(known) >= versionOf(object)) return
    // The watch may already have reported the deletion, and would not report it again.
    if (!known && object.metadata.deletionTimestamp !== undefined) return
    this.#keep(key, object)
  }

  /**
   * Resolves when every namespace has been listed. If one of several namespaces stays forbidden, it is not awaited,
   * because deleting a namespace also deletes its role binding.
   */
  async start(): Promise<void> {
    const listed = this.#selections.map(selection => {
      return new Promise<void>(resolve => void this.#running.push(this.#run(selection, resolve).finally(resolve)))
    })
    await Promise.all(listed)
    this.#resync()
  }

  async stop(): Promise<void> {
    this.#ended.abort()
    this.#cancelResync()
    await Promise.all(this.#running)
  }

  async #run(selection: Selection, listed: () => void): Promise<void> {
    const { clock, logger } = this.#deps
    const { namespace } = selection
    const started = clock.monotonic()
    let [version, rest] = [undefined as string | undefined, FIRST_DELAY_MS]
    while (!this.#ended.signal.aborted) {
      const began = clock.monotonic()
      try {
        version ??= await this.#relist(selection)
        listed()
        for await (const next of this.#follow(selection, version)) version = next
      } catch (error) {
        if (this.#ended.signal.aborted) return
        if (isGone(error)) version = undefined
        else logger.warn({ err: error, kind: this.kind.kind, namespace }, 'a watch failed; reconnecting')
        if (this.#isOptional && (isNotFound(error) || isRefused(error))) listed()
        if (this.#selections.length > 1 && isRefused(error) && clock.monotonic() - started > REFUSED_MS) listed()
      }
      // A long watch resets the backoff, because every watch ends after some minutes.
      rest = clock.monotonic() - began > MAX_DELAY_MS ? FIRST_DELAY_MS : Math.min(rest * 2, MAX_DELAY_MS)
      await sleep(this.#deps.clock, rest * (0.5 + Math.random() / 2), this.#ended.signal)
    }
  }

  async #relist(selection: Selection): Promise<string> {
    const { items, resourceVersion } = await this.#deps.client.list(this.kind, selection)
    const { namespace } = selection
    const isThere = (key: string) => namespace === undefined || partsOf(key)[0] === namespace
    const gone = new Set([...this.#objects.keys()].filter(isThere))
    for (const object of items) {
      gone.delete(keyOf(object))
      this.#take(object)
    }
    for (const key of gone) this.#drop(key)
    return resourceVersion
  }

  /** Yields the resource version of each event. */
  async *#follow(selection: Selection, from: string): AsyncIterable<string> {
    const events = this.#deps.client.watch(this.kind, selection, from, this.#ended.signal)
    for await (const event of events) {
      if (event.type === 'ERROR') {
        const { code, reason = '', message = '' } = event.object
        throw new KubeError(code, reason, message)
      }
      if (event.type === 'DELETED') this.#drop(keyOf(event.object))
      else if (event.type !== 'BOOKMARK') this.#take(event.object)
      yield event.object.metadata.resourceVersion!
    }
  }

  #take(object: T): void {
    const key = keyOf(object)
    const known = this.#objects.get(key)
    if (known?.metadata.resourceVersion === object.metadata.resourceVersion) {
      this.#notify(key)
      return
    }
    if (known?.metadata.uid === object.metadata.uid && known && versionOf(known) > versionOf(object)) return
    this.#keep(key, object)
    this.#notify(key)
  }

  /** Drops `managedFields`, which is about half of an object's size. */
  #keep(key: string, object: T): void {
    delete (object.metadata as { managedFields?: unknown }).managedFields
    this.#objects.set(key, object)
    const [namespace] = partsOf(key)
    this.#byNamespace.set(namespace, (this.#byNamespace.get(namespace) ?? new Map()).set(key, object))
  }

  #drop(key: string): void {
    const [namespace] = partsOf(key)
    const siblings = this.#byNamespace.get(namespace)
    if (siblings?.delete(key) && siblings.size === 0) this.#byNamespace.delete(namespace)
    if (this.#objects.delete(key)) this.#notify(key)
  }

  #notify(key: string): void {
    for (const listener of this.#listeners) listener(key)
  }

  #resync(): void {
    if (this.#ended.signal.aborted) return
    this.#cancelResync = this.#deps.clock.after(this.#resyncMs, () => {
      for (const key of this.#objects.keys()) this.#notify(key)
      this.#resync()
    })
  }
}

/** Resource versions of one kind are ordered. Kubernetes 1.35 guarantees it; earlier, they are etcd revisions too. */
function versionOf({ metadata }: KubeObject): bigint {
  return BigInt(metadata.resourceVersion ?? 0)
}
