/**
 * Rewrites the resources that Kubernetes has stored as v1alpha1, and then takes that version from `storedVersions`.
 * Until then, Kubernetes refuses a definition without v1alpha1. Definitions of 0.7 store v1alpha1 again and add it to
 * the list, so the next upgrade repeats this migration.
 */
import { type Clock, sleep } from '../../server/base/clock.ts'
import type { Logger } from '../../server/base/logger.ts'
import type { KubeClient } from '../kube/client.ts'
import { ignoreNotFound } from '../kube/errors.ts'
import { DEFINITIONS, type Kind } from '../kube/kinds.ts'
import type { KubeObject } from '../kube/objects.ts'
import { BACKUPS, SCHEDULED_BACKUPS } from '../resources/backup.ts'
import { STREAM_TRIGGERS } from '../resources/stream-trigger.ts'
import { GROUP, TABLES, VERSION } from '../resources/table.ts'

const KINDS: Kind<KubeObject>[] = [TABLES, BACKUPS, SCHEDULED_BACKUPS, STREAM_TRIGGERS]
const RETRY_MS = 600_000

type Deps = { client: KubeClient; clock: Clock; logger: Logger }

/** Retries until it succeeds or `signal` ends it. The operator must have its rights in all namespaces. */
export async function migrateStoredVersions({ client, clock, logger }: Deps, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      for (const kind of KINDS) await rewrite(kind, client, signal)
      return
    } catch (err) {
      if (!signal.aborted) logger.warn({ err }, `cannot store all resources as ${VERSION}; retrying in ten minutes`)
      await sleep(clock, RETRY_MS, signal)
    }
  }
}

async function rewrite(kind: Kind<KubeObject>, client: KubeClient, signal: AbortSignal): Promise<void> {
  const name = `${kind.plural}.${GROUP}`
  const definition = await client.get(DEFINITIONS, undefined, name)
  if (!definition || definition.status.storedVersions.join() === VERSION) return
  if (!definition.spec.versions.some(version => version.name === VERSION && version.storage))
    throw new Error(`The definition ${name} does not store ${VERSION}. Run \`kubectl apply --server-side -f crds/\`.`)
  for (const { metadata } of (await client.list(kind)).items) {
    signal.throwIfAborted()
    // An empty patch changes nothing, but Kubernetes writes the object again if it is stored in another version.
    const patch = { metadata: { namespace: metadata.namespace, name: metadata.name } }
    await client.mergeStatus(kind, patch).catch(ignoreNotFound)
  }
  // The resource version proves that the definition has stored no other version meanwhile.
  const metadata = { name, resourceVersion: definition.metadata.resourceVersion }
  await client.mergeStatus(DEFINITIONS, { metadata, status: { storedVersions: [VERSION] } })
}
