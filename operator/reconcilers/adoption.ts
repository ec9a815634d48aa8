/**
 * Reconciles tables that have no resource. A table created through the API gets one in its account's namespace. A
 * retained table gets none; its pods are removed when it is deleted.
 */

import { DEFAULT_ACCOUNT, parseQualifiedName } from '../../server/data/model/account.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { isConflict, isNotFound } from '../kube/errors.ts'
import { API_VERSION, CENTRAL, ORIGIN, type Settings, TABLES, type Table } from '../resources/table.ts'
import { specOfRecord } from '../specs/mirror.ts'
import { DEFAULT_POOL, locationOf, resourceNameOf } from '../specs/names.ts'
import { poolKey } from '../specs/pool.ts'
import { actualSettings, type Normal } from '../specs/settings.ts'
import { tablesNamed } from './claims.ts'
import type { Context } from './context.ts'
import { RECHECK_MS, refusalOf } from './succession.ts'
import { forget } from './table/delete.ts'

const REQUEUE_MS = 1000

/** `name` is qualified. Returns the requeue delay in milliseconds. Errors: KubeError; MetadataUnavailable; ApiError. */
export async function adopt(name: string, context: Context): Promise<number | undefined> {
  const { records, defaults } = context
  const record = records.table(name)
  if (record?.status === 'DELETING') return undefined
  const claim = records.claim(name)
  if (claim) {
    const isOver = 'retained' in claim && record?.id !== claim.tableId
    const place = 'retained' in claim ? claim.resource : undefined
    const pause = isOver ? await forget(name, claim, context) : undefined
    if (place) context.queuePool(poolKey(locationOf(place, defaults.namespace)))
    if (!isOver || pause) return pause?.requeueMs
  }
  return record && tablesNamed(name, context).length === 0 ? createResource(name, record, context) : undefined
}

async function createResource(name: string, record: TableRecord, context: Context): Promise<number | undefined> {
  const { client, caches, records, defaults, tenancy } = context
  const { account } = parseQualifiedName(name)
  const namespace = account === DEFAULT_ACCOUNT ? defaults.namespace : records.namespaceOf(account)
  // An account from a credentials file has no namespace.
  if (namespace === undefined || tenancy.namespaces?.includes(namespace) === false) return undefined
  if (await refusalOf(namespace, context)) return RECHECK_MS
  const shown = (await context.state()).tables.find(table => table.name === name)
  // Only the API servers know the table's replica count.
  if (!shown) return REQUEUE_MS
  const { nodes, size } = defaults
  const pool = namespace === defaults.namespace ? { pool: DEFAULT_POOL, nodes, size } : CENTRAL
  const spec = { ...specOfRecord(record, DEFAULT_POOL, record.partitions.length), storage: pool }
  const resource = {
    apiVersion: API_VERSION,
    kind: 'Table',
    metadata: {
      name: resourceNameOf(record.name),
      namespace,
      annotations: { [ORIGIN]: 'api' },
    },
    spec: { ...spec, replicas: Math.min(5, shown.replicas.wanted) },
  }
  // If the table is changed or deleted before the new resource is reconciled, the resource must not undo that.
  context.adopted.set(name, { tableId: record.id, synced: actualSettings(record) as Partial<Normal> as Settings })
  try {
    const made = await client.create(TABLES, resource as unknown as Table)
    caches.tables.put(made)
    context.record(made, 'Normal', 'Adopted', `The table ${record.name} was created through the API.`)
  } catch (error) {
    // The namespace may have been deleted.
    if (!isConflict(error) && !isNotFound(error)) throw error
  }
  return undefined
}
