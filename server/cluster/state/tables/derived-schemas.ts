/**
 * A table *derives* its schemas: storage nodes compute the schemas of its partitions from the table's record.
 * Otherwise each partition's record would repeat all indexes with their routes, and one commit would have to rewrite
 * them all.
 */

import type { PartitionSlice, SchemaDerivation, TableRecord } from '../../../data/model/table.ts'
import { hasDerivedRoutes, type PartitionSchema } from '../../../engine/partition/schema.ts'
import { DELETED_TABLES, SYSTEM_TABLES, TABLES } from '../../../ports/metadata/keys.ts'
import type { Metadata, MetadataChange } from '../../../ports/metadata/metadata.ts'
import { isInForce } from '../protocol.ts'
import { isTokensKey, type PartitionRecord } from '../records.ts'
import { commonVersion } from './schema-versions.ts'
import { type SchemaMakers, schemaMakers } from './table-partitions.ts'

/** The prefixes of the table records from which schemas can be derived. */
export const SCHEMA_SOURCES = [TABLES, SYSTEM_TABLES, DELETED_TABLES]

export function isSchemaSource(key: string): boolean {
  return SCHEMA_SOURCES.some(prefix => key.startsWith(prefix))
}

/**
 * Whether the table at `key` may begin to derive its schemas. The table of client tokens waits for its rule, because
 * nodes of 0.8 do not watch its record. Errors: MetadataUnavailable.
 */
export async function mayDeriveSchemas(metadata: Metadata, key: string): Promise<boolean> {
  return !isTokensKey(key) || isInForce(metadata, 'derived token schemas')
}

/** Whether the records of some partitions are still to be written or deleted. */
export function hasBacklog({ shared }: TableRecord): boolean {
  return shared?.unwritten !== undefined || shared?.undeleted !== undefined
}

type Routes = PartitionSchema['routes']
type Source = { key: string; version: number; common: number; routes: Routes; makers: SchemaMakers } & SchemaDerivation

/** Follows the records of the tables, and completes the records of their partitions. */
export class DerivedSchemas {
  /** The sources by table ID. */
  readonly #sources = new Map<string, Source>()
  /** The IDs of the tables by key. */
  readonly #ids = new Map<string, string>()

  /** Takes in a change of a table's record. Returns the table's ID if its schemas may have changed. */
  take({ key, entry }: MetadataChange): string | undefined {
    const table = entry && (JSON.parse(entry.value) as TableRecord)
    const replaced = this.#ids.get(key)
    if (replaced !== undefined && replaced !== table?.id && this.#sources.get(replaced)?.key === key)
      this.#sources.delete(replaced)
    if (table) this.#ids.set(key, table.id)
    else this.#ids.delete(key)
    if (!entry || !table?.shared) return undefined
    const before = this.#sources.get(table.id)
    // The record of a deleted table moves to another key, which has its own watch.
    if (before && before.version >= entry.version) return undefined
    this.#sources.set(table.id, {
      key,
      version: entry.version,
      common: commonVersion(table),
      versions: table.shared.versions,
      routes: routesOf(table, before?.routes ?? {}),
      makers: schemaMakers(table),
    })
    return table.id
  }

  /**
   * Returns the record with its current schema. It is the same object if that needs no change, or if the table does not
   * list the partition. The watch of the tables is then behind, or the partition is about to be deleted.
   */
  complete(record: PartitionRecord): PartitionRecord {
    const source = this.#sources.get(record.tableId)
    const make = source?.makers.get(record.id)
    if (!source || !make) return record
    const made = make()
    const schema = made && { ...made, version: source.versions[record.id] ?? source.common }
    if (schema && hasDerivedRoutes(schema)) schema.sharedRoutes = source.routes
    const isSame = schema?.version === record.schema?.version && schema?.sharedRoutes === record.schema?.sharedRoutes
    return isSame ? record : { ...record, schema }
  }
}

/** Keeps the objects of `before` as far as they still hold, so that a comparison by identity finds the changes. */
function routesOf({ globalIndexes }: TableRecord, before: Routes): Routes {
  const routes: Routes = {}
  for (const { id, partitions } of globalIndexes)
    routes[id] = hasSameIds(partitions, before[id])
      ? before[id]!
      : partitions.map(({ id, from, to }) => ({ id, from, to }))
  const ids = Object.keys(routes)
  return ids.length === Object.keys(before).length && ids.every(id => routes[id] === before[id]) ? before : routes
}

function hasSameIds(slices: PartitionSlice[], others: PartitionSlice[] | undefined): boolean {
  return slices.length === others?.length && slices.every(({ id }, i) => id === others[i]!.id)
}
