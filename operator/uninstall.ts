/**
 * The chart runs this program after `helm uninstall`, so that the remaining resources stop reporting Ready. Its arguments
 * are the watched namespaces; without any, it covers all.
 */
import { KubeClient } from './kube/client.ts'
import { connect } from './kube/connection.ts'
import { ignoreNotFound } from './kube/errors.ts'
import type { Kind } from './kube/kinds.ts'
import type { Condition, KubeObject } from './kube/objects.ts'
import { SCHEDULED_BACKUPS } from './resources/backup.ts'
import { STREAM_TRIGGERS } from './resources/stream-trigger.ts'
import { TABLES } from './resources/table.ts'
import { readiness, withFindings } from './specs/conditions.ts'

type Resource = KubeObject & { status?: { conditions?: Condition[] } }

const KINDS: Kind<Resource>[] = [TABLES, SCHEDULED_BACKUPS, STREAM_TRIGGERS]
const UNINSTALLED = {
  status: false,
  reason: 'Uninstalled',
  message: 'Tavola was uninstalled. Its volumes are kept; install it again under the same name to resume.',
}

/** Errors: KubeError. */
export async function markUninstalled(client: KubeClient, namespace: string | undefined, now: number): Promise<void> {
  for (const kind of KINDS) {
    const list = await client.list(kind, { namespace }).catch(ignoreNotFound)
    const findings = { ...readiness(UNINSTALLED, true), ...(kind === TABLES && { Available: UNINSTALLED }) }
    for (const { metadata, status } of list?.items ?? []) {
      const { namespace, name, uid, generation = 0 } = metadata
      const conditions = withFindings([], findings, generation, now)
      const manifest = {
        apiVersion: kind.apiVersion,
        kind: kind.kind,
        metadata: { namespace, name, uid },
        status: { ...status, conditions },
      }
      await client.applyStatus(kind, manifest).catch(ignoreNotFound)
    }
  }
}

if (import.meta.main) {
  const client = new KubeClient(await connect())
  const namespaces = process.argv.slice(2)
  for (const namespace of namespaces.length > 0 ? namespaces : [undefined])
    await markUninstalled(client, namespace, Date.now())
}
