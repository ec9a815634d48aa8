/** What the elected operator does while the metadata is lost: it reports that on every resource. */
import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../server/base/clock.ts'
import type { Logger } from '../server/base/logger.ts'
import type { Cache } from './kube/cache.ts'
import type { KubeClient } from './kube/client.ts'
import type { Kind } from './kube/kinds.ts'
import type { CustomResource, KubeObject } from './kube/objects.ts'
import { MEMORY } from './memory.ts'
import { Queue, type Work } from './queue/queue.ts'
import { allCaches, type Caches, cachesOf, follow, resourceCaches } from './reconcilers/caches.ts'
import { labelZone } from './reconcilers/zone-label.ts'
import type { Backup } from './resources/backup.ts'
import { TABLES } from './resources/table.ts'
import { METADATA_LOST, readiness, withFindings } from './specs/conditions.ts'
import type { WorkOptions } from './work.ts'

type StandstillDeps = { client: KubeClient; clock: Clock; logger: Logger }

const LOST = {
  status: false,
  reason: METADATA_LOST,
  message: `etcd is empty, outdated, or belongs to another installation than the ConfigMap ${MEMORY} names, so the operator changes nothing. Restore etcd with \`kubectl tavola recover\`, and keep the storage volumes. See docs/operate/disaster-recovery.md.`,
}
const FINDINGS = readiness(LOST, true)
const TABLE_FINDINGS = { ...FINDINGS, Available: LOST, Degraded: { ...LOST, status: true }, Progressing: LOST }

export class Standstill {
  readonly caches: Caches
  readonly #deps: StandstillDeps
  readonly #queues: Queue[] = []

  constructor(deps: StandstillDeps, { tenancy, resyncMs, storage }: WorkOptions) {
    this.#deps = deps
    this.caches = cachesOf(deps, { namespaces: tenancy.namespaces, resyncMs }, storage)
  }

  async start(): Promise<void> {
    const { caches } = this
    const { client, clock } = this.#deps
    const started = resourceCaches(caches).map(cache => this.#handle(cache, key => this.#report(cache, key)))
    // Restarted pods wait for their zone label.
    if (caches.zonePods) started.push(this.#handle(caches.zonePods, key => labelZone(key, { caches, client, clock })))
    await Promise.all(started)
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#queues, ...allCaches(this.caches)].map(each => each.stop()))
  }

  #handle(cache: Cache<KubeObject>, work: Work): Promise<void> {
    const { clock, logger } = this.#deps
    const failed = (item: string, err: Error) => logger.warn({ item, err }, 'an update failed; retrying')
    const queue = new Queue(clock, { workers: 2 }, work, failed)
    this.#queues.push(queue)
    follow(cache, key => queue.add(key))
    return cache.start()
  }

  /** Changes only the conditions, because the reconcilers continue from the other fields. */
  async #report(cache: Cache<CustomResource>, key: string): Promise<undefined> {
    const { client, clock } = this.#deps
    const resource = cache.get(key)
    // The conditions of a failed Backup record that the failure is final.
    if (!resource || (resource as Backup).status?.backupStatus === 'FAILED') return
    const kind: Kind<CustomResource> = cache.kind
    const { namespace, name, uid, generation = 0 } = resource.metadata
    const before = resource.status?.conditions ?? []
    const conditions = withFindings(before, kind === TABLES ? TABLE_FINDINGS : FINDINGS, generation, clock.now())
    if (isDeepStrictEqual(conditions, before)) return
    const status = { ...resource.status, conditions }
    const manifest = { apiVersion: kind.apiVersion, kind: kind.kind, metadata: { namespace, name, uid }, status }
    cache.put(await client.applyStatus(kind, manifest))
  }
}
