/** A fake Kubernetes API with generations, finalizers and watches, but without controllers. */
import { EventEmitter, once } from 'node:events'
import { KubeError } from '../../../operator/kube/errors.ts'
import type { KubeObject } from '../../../operator/kube/objects.ts'
import type { Query, Request, Transport } from './transport.ts'

type Stored = KubeObject & { spec?: unknown; status?: unknown }
type Event = { plural: string; type: string; object: Stored }

export class ApiServer implements Transport {
  readonly #objects = new Map<string, Stored>()
  /** The version of an object is the number of its event. */
  readonly #events: Event[] = []
  /** A hook that runs before each request. */
  before = async (_: Request): Promise<void> => {}
  readonly #news = new EventEmitter().setMaxListeners(0)

  get<T extends KubeObject>(plural: string, key: string): T | undefined {
    return this.#objects.get(`${plural} ${key}`) as T | undefined
  }

  list<T extends KubeObject>(plural: string): T[] {
    return [...this.#objects].flatMap(([key, object]) => (key.startsWith(`${plural} `) ? [object as T] : []))
  }

  async send(request: Request): Promise<unknown> {
    await this.before(request)
    const { method, path, query = {}, body, contentType } = request
    const { plural, namespace, name, isStatus } = partsOf(path)
    const given = structuredClone(body) as Stored
    if (query.dryRun) return given
    if (method === 'POST') return this.#create(plural, `${namespace}/${given.metadata.name}`, given)
    if (name === undefined) {
      const items = this.list(plural).filter(
        object => isSelected(object, query) && [undefined, object.metadata.namespace].includes(namespace),
      )
      return structuredClone({ items, metadata: { resourceVersion: String(this.#events.length) } })
    }
    const key = `${namespace}/${name}`
    const before = this.get<Stored>(plural, key)
    const isApplied = contentType === 'application/apply-patch+yaml'
    if (!before && isApplied && !isStatus) return this.#create(plural, key, given)
    if (!before) throw new KubeError(404, 'NotFound', `there is no ${key}`)
    if (method === 'GET') return structuredClone(before)
    if (method === 'DELETE') return this.#delete(plural, key, before)
    if (isStatus) return this.#keep(plural, key, { ...before, status: given.status })
    const { resourceVersion = before.metadata.resourceVersion } = given.metadata
    if (resourceVersion !== before.metadata.resourceVersion) throw new KubeError(409, 'Conflict', 'it has changed')
    const metadata = { ...before.metadata, ...given.metadata }
    if (method === 'PUT') return this.#keep(plural, key, { ...given, metadata, status: before.status })
    const after = isApplied ? { ...before, ...given, metadata } : (merged(before, given) as Stored)
    return this.#keep(plural, key, after)
  }

  async *lines(path: string, query: Query, signal: AbortSignal): AsyncIterable<unknown> {
    const { plural, namespace } = partsOf(path)
    for (let next = Number(query.resourceVersion); ; next++) {
      while (next >= this.#events.length) await once(this.#news, 'event', { signal })
      const { type, object, ...event } = this.#events[next]!
      if (
        event.plural === plural &&
        isSelected(object, query) &&
        [undefined, object.metadata.namespace].includes(namespace)
      )
        yield structuredClone({ type, object })
    }
  }

  #create(plural: string, key: string, { metadata, ...rest }: Stored): Stored {
    if (this.get(plural, key)) throw new KubeError(409, 'AlreadyExists', `${key} is there`)
    return this.#keep(plural, key, {
      ...rest,
      metadata: { ...metadata, uid: `uid ${this.#events.length}`, generation: 0 },
    })
  }

  #delete(plural: string, key: string, { metadata, ...rest }: Stored): Stored {
    if (metadata.deletionTimestamp !== undefined) return { metadata, ...rest }
    return this.#keep(plural, key, { ...rest, metadata: { ...metadata, deletionTimestamp: 'now' } })
  }

  /** What is being deleted stays as long as it has a finalizer. */
  #keep(plural: string, key: string, object: Stored): Stored {
    const before = this.get<Stored>(plural, key)
    const { deletionTimestamp, finalizers = [], generation = 0 } = object.metadata
    const isGone = deletionTimestamp !== undefined && finalizers.length === 0
    const isOther =
      deletionTimestamp !== before?.metadata.deletionTimestamp ||
      JSON.stringify(object.spec) !== JSON.stringify(before?.spec)
    const resourceVersion = String(this.#events.length + 1)
    const metadata = { ...object.metadata, resourceVersion, generation: generation + (isOther ? 1 : 0) }
    const kept = { ...object, metadata }
    if (isGone) this.#objects.delete(`${plural} ${key}`)
    else this.#objects.set(`${plural} ${key}`, kept)
    this.#events.push({ plural, type: isGone ? 'DELETED' : before ? 'MODIFIED' : 'ADDED', object: kept })
    this.#news.emit('event')
    return structuredClone(kept)
  }
}

function partsOf(path: string) {
  const parts = /^\/(?:api|apis\/[^/]+)\/[^/]+(?:\/namespaces\/([^/]+))?\/([^/]+)(?:\/([^/]+))?(\/status)?$/.exec(path)!
  const [, namespace, plural = '', name, status] = parts
  return { namespace, plural, name: name && decodeURIComponent(name), isStatus: status !== undefined }
}

function isSelected({ metadata }: KubeObject, { labelSelector }: Query): boolean {
  if (labelSelector === undefined) return true
  const [name = '', value] = String(labelSelector).split('=')
  return metadata.labels?.[name] === value
}

/** A merge patch: null takes a member away. */
function merged(before: unknown, patch: unknown): unknown {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return patch
  const members = { ...(before as { [name: string]: unknown } | undefined) }
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete members[name]
    else if (value !== undefined) members[name] = merged(members[name], value)
  }
  return members
}
