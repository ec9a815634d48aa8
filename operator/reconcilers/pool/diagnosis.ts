/** Finds out from Kubernetes events why the pods of a pool do not start. */
import { CORE_EVENTS } from '../../kube/kinds.ts'
import type { KubeEvent, KubeObject, Pod } from '../../kube/objects.ts'
import type { Pool } from '../../specs/pool.ts'
import type { Context, Pause } from '../context.ts'
import { isReady, podsOf, statefulSetOf, volumesOf } from './parts.ts'

/** A new pod often has warnings while a node or volume is provisioned for it. */
const POD_GRACE_MS = 120_000
const RECHECK_MS = 10_000

/** Events are not watched, so `requeueMs` is set as long as a pod is missing or not ready. Errors: KubeError. */
export async function diagnose(pool: Pool, context: Context): Promise<{ fault?: Pause; requeueMs?: number }> {
  const set = statefulSetOf(pool, context)
  const pods = podsOf(pool, context)
  const wanted = set?.spec.replicas ?? 0
  if (!set || pods.filter(isReady).length >= wanted) return {}
  const suspects: KubeObject[] = [
    ...(pods.length < wanted ? [set] : []),
    ...volumesOf(pool, context).filter(({ status }) => status?.phase === 'Pending'),
    ...pods.filter(pod => isStuck(pod) && context.clock.now() - createdAt(pod) > POD_GRACE_MS),
  ]
  for (const suspect of suspects) {
    const event = await lastWarning(suspect, context)
    // A failure to create pods is over if a pod was created after it.
    if (!event || (suspect === set && pods.some(pod => createdAt(pod) > seenAt(event)))) continue
    const message = `A storage pod cannot start. ${suspect.metadata.name}: ${event.message}`
    return { fault: { reason: event.reason || 'PodNotStarted', message, isFault: true }, requeueMs: RECHECK_MS }
  }
  return { requeueMs: RECHECK_MS }
}

async function lastWarning({ metadata }: KubeObject, { client }: Context): Promise<KubeEvent | undefined> {
  const { namespace, uid } = metadata
  // Readiness probes fail (Unhealthy) for as long as a healthy node copies its partitions.
  const fields = `involvedObject.uid=${uid},type=Warning,reason!=Unhealthy`
  const { items } = await client.list(CORE_EVENTS, { namespace, fields })
  return items.filter(event => event.involvedObject.uid === uid).sort((a, b) => seenAt(b) - seenAt(a))[0]
}

function createdAt({ metadata }: KubeObject): number {
  return Date.parse(metadata.creationTimestamp ?? '')
}

function seenAt(event: KubeEvent): number {
  return event.lastTimestamp ? Date.parse(event.lastTimestamp) : createdAt(event)
}

/** A running container is not stuck, whatever warnings its pod had before it started. */
function isStuck({ status }: Pod): boolean {
  return status?.phase === 'Pending' || (status?.containerStatuses ?? []).some(({ state }) => state?.waiting)
}
