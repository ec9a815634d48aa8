/** A fake Kubernetes API for one kind, with interruptible watches and injected errors. */
import { KubeError } from '../../../operator/kube/errors.ts'
import type { KubeObject } from '../../../operator/kube/objects.ts'
import type { Query, Request, Transport } from './transport.ts'

type Event = { type: string; object: KubeObject }

export class Scripted implements Transport {
  readonly objects = new Map<string, KubeObject>()
  readonly requests: Request[] = []
  /** Watches from older versions fail as expired. */
  oldest = 0
  /** Thrown by the next request. */
  next: KubeError | undefined
  hasBookmarks = true
  lists = 0
  watches = 0
  readonly #namespace: string
  #version = 0
  #events: { version: number; event: Event }[] = []
  readonly #wake = new Set<() => void>()
  #cuts = 0

  /** `namespace`: of all of its objects. */
  constructor(namespace = 'n') {
    this.#namespace = namespace
  }

  set(name: string, members: object = {}): KubeObject {
    this.#version += 1
    const type = this.objects.has(name) ? 'MODIFIED' : 'ADDED'
    const metadata = { name, namespace: this.#namespace, uid: name, resourceVersion: String(this.#version) }
    const object = { ...members, metadata }
    this.objects.set(name, object)
    this.#tell({ type, object })
    return object
  }

  delete(name: string): void {
    this.#version += 1
    const { metadata } = this.objects.get(name)!
    this.objects.delete(name)
    this.#tell({ type: 'DELETED', object: { metadata: { ...metadata, resourceVersion: String(this.#version) } } })
  }

  /** Changes an object that no watch selects, which expires all earlier versions. */
  age(): void {
    this.#version += 1
    this.oldest = this.#version
    for (const wake of this.#wake) wake()
  }

  /** Ends all watches. */
  cut(): void {
    this.#cuts += 1
    for (const wake of this.#wake) wake()
  }

  async send(request: Request): Promise<unknown> {
    this.requests.push(request)
    const { next } = this
    this.next = undefined
    if (next) throw next
    const { method, path, body } = request
    const name = path.slice(path.lastIndexOf('/') + 1)
    if (method === 'POST') {
      const { metadata, ...rest } = body as KubeObject
      if (this.objects.has(metadata.name)) throw new KubeError(409, 'AlreadyExists', 'it is there')
      return this.set(metadata.name, rest)
    }
    if (method === 'PUT') {
      const { metadata, ...rest } = body as KubeObject
      if (this.objects.get(name)?.metadata.resourceVersion !== metadata.resourceVersion)
        throw new KubeError(409, 'Conflict', 'it has changed')
      return this.set(name, rest)
    }
    if (this.objects.has(name)) return this.objects.get(name)
    if (/\/namespaces\/[^/]+\/[^/]+\/[^/]+$/.test(path)) throw new KubeError(404, 'NotFound', 'there is none')
    this.lists += 1
    return { items: [...this.objects.values()], metadata: { resourceVersion: String(this.#version) } }
  }

  async *lines(
    _path: string,
    { resourceVersion, allowWatchBookmarks }: Query,
    signal: AbortSignal,
  ): AsyncIterable<unknown> {
    this.watches += 1
    if (Number(resourceVersion) < this.oldest) {
      yield { type: 'ERROR', object: { code: 410, reason: 'Expired', message: 'too old' } }
      return
    }
    const cuts = this.#cuts
    let version = Number(resourceVersion)
    while (!signal.aborted && cuts === this.#cuts) {
      const news = this.#events.filter(event => event.version > version)
      version = this.#version
      for (const { event } of news) yield event
      if (this.hasBookmarks && allowWatchBookmarks)
        yield { type: 'BOOKMARK', object: { metadata: { name: '', resourceVersion: String(version) } } }
      // New events may have arrived while the consumer was running.
      if (version < this.#version || signal.aborted || cuts !== this.#cuts) continue
      await new Promise<void>(resolve => {
        this.#wake.add(resolve)
        signal.addEventListener('abort', () => resolve(), { once: true })
      })
    }
  }

  #tell(event: Event): void {
    this.#events.push({ version: this.#version, event })
    for (const wake of this.#wake) wake()
  }
}
