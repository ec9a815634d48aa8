import { isDeepStrictEqual } from 'node:util'
import type { Cache } from '../kube/cache.ts'
import type { Kind } from '../kube/kinds.ts'
import type { CustomResource } from '../kube/objects.ts'
import { type Finding, withFindings } from '../specs/conditions.ts'
import type { Context } from './context.ts'

export type Report<T extends CustomResource> = { fields?: T['status']; findings: { [type: string]: Finding } }

/** Replaces the status of a resource, unless it is unchanged. Errors: KubeError. */
export async function writeStatus<T extends CustomResource>(
  kind: Kind<T>,
  resource: T,
  cache: Cache<T>,
  { fields, findings }: Report<T>,
  { client, clock }: Context,
): Promise<void> {
  const { namespace, name, uid, generation = 0 } = resource.metadata
  const conditions = withFindings(resource.status?.conditions ?? [], findings, generation, clock.now())
  const status = JSON.parse(JSON.stringify({ ...fields, observedGeneration: generation, conditions }))
  if (isDeepStrictEqual(status, resource.status)) return
  const manifest = { apiVersion: kind.apiVersion, kind: kind.kind, metadata: { namespace, name, uid }, status }
  cache.put(await client.applyStatus(kind, manifest))
}
