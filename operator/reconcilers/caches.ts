/** The operator's caches of Kubernetes objects. */

import { Cache, type CacheDeps, type CacheOptions } from '../kube/cache.ts'
import {
  DISRUPTION_BUDGETS,
  type Kind,
  keyOf,
  NETWORK_POLICIES,
  PODS,
  SERVICES,
  STATEFUL_SETS,
  VOLUME_CLAIMS,
} from '../kube/kinds.ts'
import type { CustomResource, KubeObject, PersistentVolumeClaim, Pod, StatefulSet } from '../kube/objects.ts'
import { ACCESS_KEYS, ACCESS_ROLES, type AccessKey, type AccessRole } from '../resources/access.ts'
import {
  BACKUPS,
  type Backup,
  RESTORE_REHEARSALS,
  type RestoreRehearsal,
  SCHEDULED_BACKUPS,
  type ScheduledBackup,
} from '../resources/backup.ts'
import { TABLE_QUOTAS, type TableQuota } from '../resources/quota.ts'
import { STREAM_TRIGGERS, type StreamTrigger } from '../resources/stream-trigger.ts'
import { TABLES, type Table } from '../resources/table.ts'
import { TABLE_RESTORES, type TableRestore } from '../resources/table-restore.ts'
import { MANAGED_SELECTOR, NEEDS_ZONE_LABEL, type StorageSettings } from '../specs/storage.ts'

/** What a pool is made of besides its StatefulSet. */
export const OTHERS: Kind<KubeObject>[] = [SERVICES, DISRUPTION_BUDGETS, NETWORK_POLICIES]

/** Watched copies of Kubernetes objects. */
export type Caches = {
  tables: Cache<Table>
  backups: Cache<Backup>
  schedules: Cache<ScheduledBackup>
  triggers: Cache<StreamTrigger>
  keys: Cache<AccessKey>
  roles: Cache<AccessRole>
  quotas: Cache<TableQuota>
  rehearsals: Cache<RestoreRehearsal>
  restores: Cache<TableRestore>
  statefulSets: Cache<StatefulSet>
  pods: Cache<Pod>
  /** The pods that need a zone label; absent if Kubernetes sets it. */
  zonePods?: Cache<Pod>
  volumes: Cache<PersistentVolumeClaim>
  /** Services, disruption budgets and network policies, by their kind. */
  others: Map<string, Cache<KubeObject>>
}

export function cachesOf(deps: CacheDeps, options: CacheOptions, { pods }: StorageSettings): Caches {
  const own = { selection: { labels: MANAGED_SELECTOR }, ...options }
  return {
    tables: new Cache(deps, TABLES, options),
    backups: new Cache(deps, BACKUPS, options),
    schedules: new Cache(deps, SCHEDULED_BACKUPS, options),
    triggers: new Cache(deps, STREAM_TRIGGERS, options),
    keys: new Cache(deps, ACCESS_KEYS, options),
    roles: new Cache(deps, ACCESS_ROLES, options),
    quotas: new Cache(deps, TABLE_QUOTAS, options),
    rehearsals: new Cache(deps, RESTORE_REHEARSALS, options),
    restores: new Cache(deps, TABLE_RESTORES, options),
    statefulSets: new Cache(deps, STATEFUL_SETS, own),
    pods: new Cache(deps, PODS, own),
    ...(pods?.waitForZone && {
      zonePods: new Cache(deps, PODS, { ...options, selection: { labels: `${NEEDS_ZONE_LABEL}=true` } }),
    }),
    volumes: new Cache(deps, VOLUME_CLAIMS, own),
    others: new Map(OTHERS.map(kind => [kind.kind, new Cache<KubeObject>(deps, kind, own)])),
  }
}

export function allCaches({ others, ...caches }: Caches): Cache<KubeObject>[] {
  return [...others.values(), ...Object.values(caches)]
}

/** Returns the caches of the custom resources. */
export function resourceCaches(caches: Caches): Cache<CustomResource>[] {
  const { tables, backups, schedules, triggers, keys, roles, quotas, rehearsals, restores } = caches
  return [tables, backups, schedules, triggers, keys, roles, quotas, rehearsals, restores]
}

/** Calls `changed` for all present objects and after every change. */
export function follow(cache: Cache<KubeObject>, changed: (key: string) => void): void {
  cache.listen(changed)
  for (const object of cache.list()) changed(keyOf(object))
}
