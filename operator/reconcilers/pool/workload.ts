/** Applies the Kubernetes objects of a pool. */
import { isEmpty } from '../../dataplane/state.ts'
import type { Cache } from '../../kube/cache.ts'
import { type Kind, STATEFUL_SETS } from '../../kube/kinds.ts'
import type { KubeObject } from '../../kube/objects.ts'
import { nodeOf } from '../../specs/names.ts'
import { type Pool, poolKey, withClaimsOf } from '../../specs/pool.ts'
import { storageManifests } from '../../specs/storage.ts'
import { OTHERS } from '../caches.ts'
import type { Context, Pause } from '../context.ts'
import { podNumber, podsOf, statefulSetOf, volumeNumber, volumesOf } from './parts.ts'
import { safeZones } from './spread.ts'

export type PoolStep = (pool: Pool, context: Context) => Promise<Pause | undefined>

export const workload: PoolStep = async (pool, context) => {
  const { client, caches, storage } = context
  const present = statefulSetOf(pool, context)
  if (present?.metadata.deletionTimestamp)
    return { reason: 'Replacing', message: 'The old StatefulSet is being deleted.', requeueMs: 500 }
  const replicas = await replicasOf(pool, context)
  const zones = await safeZones(pool, context)
  const storageClassName = pool.storageClassName ?? storage.pods?.storageClassName
  for (const manifest of storageManifests(
    withClaimsOf({ ...pool, storageClassName }, present),
    storage,
    replicas,
    zones,
  )) {
    const kind = [STATEFUL_SETS, ...OTHERS].find(({ kind }) => kind === manifest.kind)!
    const cache = cacheOf(kind, caches)
    const applied = await client.apply(kind, manifest, cache.get(poolKey(pool)))
    if (applied) cache.put(applied)
  }
  return undefined
}

/** Returns a pod count that includes every pod with data. Only scale.ts lowers it. Errors: ApiError. */
async function replicasOf(pool: Pool, context: Context): Promise<number> {
  const present = statefulSetOf(pool, context)
  const least = Math.max(pool.nodes, present?.spec.replicas ?? 0)
  // A recreated StatefulSet must adopt its pods. One that a user deleted or scaled has left volumes behind.
  const pods = present ? [] : podsOf(pool, context).map(pod => podNumber(pool, pod))
  const beyond = volumesOf(pool, context)
    .map(volume => volumeNumber(pool, volume))
    .filter(number => number >= least)
  const state = beyond.length > 0 ? await context.state() : undefined
  const held = beyond.filter(number => !isEmpty(state!, nodeOf(pool.id, number)))
  return Math.max(least, ...[...pods, ...held].map(number => number + 1))
}

function cacheOf(kind: Kind<KubeObject>, { statefulSets, others }: Context['caches']): Cache<KubeObject> {
  return kind.kind === STATEFUL_SETS.kind ? (statefulSets as unknown as Cache<KubeObject>) : others.get(kind.kind)!
}
