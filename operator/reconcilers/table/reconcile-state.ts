/** The state that the reconcile steps of one Table share. */
import type { TableRecord } from '../../../server/data/model/table.ts'
import { isFromApi, type Overrides, type Settings, TABLES, type Table, tableNameOf } from '../../resources/table.ts'
import type { Pool } from '../../specs/pool.ts'
import { tableKeyOf } from '../claims.ts'
import type { Context, Pause } from '../context.ts'
import { poolAt, resolved } from '../pool/choice.ts'

export type ReconcileState = {
  table: Table
  /** The table's name in the DynamoDB API. */
  name: string
  /** The qualified name, for the metadata and the cluster state. */
  key: string
  pool: Pool
  /** The table's record, if it exists and belongs to this resource. */
  record: TableRecord | undefined
  /** The ID of the resource's current or last table; undefined if a table has to be created. */
  tableId: string | undefined
  /** The settings on which resource and table last agreed. */
  synced: Settings | undefined
  /** One message for each setting that the API refused. */
  refused: string[]
  /** The next value of `status.syncedReplicas`. */
  regions: Map<string, Overrides>
  /** The installation knows no other region, so `tableReplicas` has no effect. */
  lacksPeers?: boolean
}

export type TableStep = (work: ReconcileState, context: Context) => Promise<Pause | undefined>

export function workOf(table: Table, context: Context): ReconcileState {
  const name = tableNameOf(table)
  const key = tableKeyOf(table, context.records)
  const isNew = isFromApi(table) && table.status?.tableId === undefined
  const known = (isNew && context.adopted.get(key)) || table.status
  return {
    table,
    name,
    key,
    pool: poolAt(resolved(table, context), context),
    record: undefined,
    tableId: known?.tableId,
    synced: known?.synced,
    refused: [],
    regions: new Map(Object.entries(table.status?.syncedReplicas ?? {})),
  }
}

/** Loads the table's record. Synced settings of an earlier table with the same name are discarded. */
export function findTable(work: ReconcileState, { records }: Context): void {
  const { table, key, tableId } = work
  const record = records.table(key)
  const isAnother = record !== undefined && record.status !== 'DELETING' && record.id !== tableId
  // An adopted resource is deleted with its table. A new table of that name gets a new resource.
  if (isAnother && tableId !== undefined && isFromApi(table)) return
  work.record = record
  if (isAnother) {
    work.tableId = record.id
    work.synced = undefined
    work.regions.clear()
  }
}

/** Patches the resource unless it has changed since it was read. */
export async function patchTable(
  work: ReconcileState,
  context: Context,
  patch: object,
  manager?: string,
): Promise<void> {
  const { namespace, name, resourceVersion } = work.table.metadata
  const { metadata = {}, ...rest } = patch as { metadata?: object }
  const body = { metadata: { namespace, name, resourceVersion, ...metadata }, ...rest }
  const patched = await context.client.merge(TABLES, body as never, manager)
  context.caches.tables.put(patched)
  work.table = patched
}
