/** The operator's requests to Kubernetes, typed by kind. All methods can throw KubeError. */
import { createHash } from 'node:crypto'
import {
  CustomObjectsApi,
  createConfiguration,
  KubernetesObjectApi,
  PatchStrategy,
  ServerConfiguration,
  setHeaderOptions,
  wrapHttpLibrary,
} from '@kubernetes/client-node'
import { ObjectSerializer } from '@kubernetes/client-node/dist/serializer.js'
import type { Connection } from './connection.ts'
import { ignoreNotFound, kubeErrorOf } from './errors.ts'
import type { Kind } from './kinds.ts'
import type { KubeObject, Manifest } from './objects.ts'
import { covers } from './same.ts'

const FIELD_MANAGER = 'tavola-operator'
/** This annotation holds a hash of the applied manifest, which reveals that a later one has dropped a field. */
const APPLIED = 'tavola.dev/applied'

const PAGE = 500
/** The library's optional arguments are positional. */
const _ = undefined

export type List<T> = { items: T[]; resourceVersion: string }

export type Selection = { namespace?: string; labels?: string; fields?: string }

export class KubeClient {
  readonly connection: Connection
  readonly #objects: KubernetesObjectApi
  /** The library's client for all kinds has no subresources. */
  readonly #custom: CustomObjectsApi

  constructor(connection: Connection) {
    const baseServer = new ServerConfiguration(connection.server, {})
    const configuration = createConfiguration({ baseServer, httpApi: wrapHttpLibrary(connection) })
    this.connection = connection
    this.#objects = new KubernetesObjectApi(configuration)
    this.#custom = new CustomObjectsApi(configuration)
  }

  get<T extends KubeObject>(kind: Kind<T>, namespace: string | undefined, name: string): Promise<T | undefined> {
    return answer<T>(this.#objects.read(typed(kind, { metadata: { namespace, name } }))).catch(ignoreNotFound)
  }

  /** Reads all pages of one consistent list. */
  async list<T extends KubeObject>(kind: Kind<T>, { namespace, labels, fields }: Selection = {}): Promise<List<T>> {
    type Page = { items: T[]; metadata: { resourceVersion: string; continue?: string } }
    keepAsJson(kind.apiVersion, `${kind.kind}List`)
    const items: T[] = []
    let next: string | undefined
    while (true) {
      const page = await answer<Page>(
        this.#objects.list(kind.apiVersion, kind.kind, namespace, _, _, _, fields, labels, PAGE, next),
      )
      items.push(...page.items)
      next = page.metadata.continue || undefined
      if (next === undefined) return { items, resourceVersion: page.metadata.resourceVersion }
    }
  }

  /** With `dryRun`, the request is checked but nothing is stored. */
  create<T extends KubeObject>(kind: Kind<T>, object: T, dryRun?: 'All'): Promise<T> {
    return answer(this.#objects.create(typed(kind, object), _, dryRun, FIELD_MANAGER))
  }

  replace<T extends KubeObject>(kind: Kind<T>, object: T): Promise<T> {
    return answer(this.#objects.replace(typed(kind, object), _, _, FIELD_MANAGER))
  }

  /** Applies a manifest on the server. Returns undefined without a request if `actual` already matches it. */
  async apply<T extends KubeObject>(kind: Kind<T>, manifest: Manifest, actual: T | undefined): Promise<T | undefined> {
    const marked = withMark(manifest)
    if (actual !== undefined && covers(actual, marked)) return undefined
    return answer(this.#objects.patch(typed(kind, marked), _, _, FIELD_MANAGER, true, PatchStrategy.ServerSideApply))
  }

  applyStatus<T extends KubeObject>(kind: Kind<T>, manifest: Manifest): Promise<T> {
    return this.#patchStatus(kind, manifest, PatchStrategy.ServerSideApply, true)
  }

  /** Sends a merge patch. A resource version in `patch` makes it conditional. */
  merge<T extends KubeObject>(kind: Kind<T>, patch: KubeObject, manager: string = FIELD_MANAGER): Promise<T> {
    return answer(this.#objects.patch(typed(kind, patch), _, _, manager, _, PatchStrategy.MergePatch))
  }

  mergeStatus<T extends KubeObject>(kind: Kind<T>, patch: KubeObject & { status?: object }): Promise<T> {
    return this.#patchStatus(kind, patch, PatchStrategy.MergePatch)
  }

  /** Deletes the object with this UID. A missing object is not an error. */
  async delete(
    kind: Kind<KubeObject>,
    { metadata: { namespace, name, uid } }: KubeObject,
    propagationPolicy: 'Background' | 'Orphan' | 'Foreground' = 'Background',
  ): Promise<void> {
    const options = { propagationPolicy, preconditions: uid === undefined ? undefined : { uid } }
    const target = typed(kind, { metadata: { namespace, name } })
    await answer(this.#objects.delete(target, _, _, _, _, _, options)).catch(ignoreNotFound)
  }

  #patchStatus<T extends KubeObject>(kind: Kind<T>, body: KubeObject, type: PatchStrategy, force?: true): Promise<T> {
    const [group = '', version = ''] = kind.apiVersion.split('/')
    const { namespace, name } = body.metadata
    const request = { group, version, plural: kind.plural, name, body, fieldManager: FIELD_MANAGER, force }
    const options = setHeaderOptions('Content-Type', type)
    return answer(
      namespace === undefined
        ? this.#custom.patchClusterCustomObjectStatus(request, options)
        : this.#custom.patchNamespacedCustomObjectStatus({ ...request, namespace }, options),
    )
  }
}

async function answer<T>(response: Promise<unknown>): Promise<T> {
  try {
    return (await response) as T
  } catch (error) {
    throw kubeErrorOf(error)
  }
}

/** Adds the members from which the library derives an object's path. */
function typed({ apiVersion, kind }: Kind<KubeObject>, object: KubeObject) {
  keepAsJson(apiVersion, kind)
  return { ...object, apiVersion, kind } as { apiVersion: string; kind: string; metadata: { name: string } }
}

const keptAsJson = new Set<string>()

/**
 * Turns off the library's models for a kind, because its watches do not use them. They would also turn timestamps into
 * Dates, and drop the `from` of a NetworkPolicy's rule, which then admits everybody.
 */
function keepAsJson(apiVersion: string, kind: string): void {
  if (keptAsJson.has(`${apiVersion} ${kind}`)) return
  keptAsJson.add(`${apiVersion} ${kind}`)
  const [version = '', group = ''] = apiVersion.split('/').reverse()
  ObjectSerializer.registerModel({ group, version, kind }, { serialize: json => json, deserialize: json => json })
}

function withMark(manifest: Manifest): Manifest {
  const hash = createHash('sha256').update(JSON.stringify(manifest)).digest('hex').slice(0, 16)
  const annotations = { ...manifest.metadata.annotations, [APPLIED]: hash }
  return { ...manifest, metadata: { ...manifest.metadata, annotations } }
}
