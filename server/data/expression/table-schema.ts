/** Derives a table's key information once per version of its record. */

import { BoundedCache } from '../../base/collections/bounded-cache.ts'
import { isLocked, type SecretSource, unlocked } from '../codec/hidden.ts'
import { type KeySchema, keyAttributes, type TableSchema } from '../model/schema.ts'
import { schemaOf, type TableRecord } from '../model/table.ts'
import type { Path } from './bound.ts'
import { checkKeyAccess } from './paths.ts'

export type DataSchema = TableSchema & {
  keyNames: string[]
  /** The names of the key attributes of all indexes. */
  indexKeyNames: string[]
}

const schemas = new WeakMap<TableRecord, DataSchema>()

/** Contributor insights ask for the partition key of a digest within the request that has built it. */
const RECENT_DIGESTS = 1024

/** A table with hidden keys needs `unlockSchema` before its schema can build them. */
export function tableSchema(table: TableRecord): DataSchema {
  let schema = schemas.get(table)
  if (schema === undefined) schemas.set(table, (schema = dataSchema(schemaOf(table))))
  return schema
}

/** Gives `tableSchema` the table's secret. Returns false if `source` lacks it. */
export function unlockSchema(table: TableRecord, source: SecretSource | undefined): boolean {
  const schema = tableSchema(table)
  if (!isLocked(schema.key)) return true
  const hasInsights = [table, ...table.globalIndexes].some(({ contributorInsights }) => contributorInsights?.enabled)
  schemas.set(table, unlocked(schema, source, hasInsights ? new BoundedCache<string>(RECENT_DIGESTS) : undefined))
  return !isLocked(tableSchema(table).key)
}

function dataSchema(schema: TableSchema): DataSchema {
  return { ...schema, keyNames: namesOf(schema.key), indexKeyNames: schema.indexes.flatMap(({ key }) => namesOf(key)) }
}

export function namesOf(key: KeySchema): string[] {
  return keyAttributes(key).map(({ name }) => name)
}

/** Refuses paths into key attributes, of the table or an index. Errors: ValidationException. */
export function checkPaths(schema: DataSchema, paths: Path[]): void {
  checkKeyAccess(paths, schema.keyNames, 'Key:')
  checkKeyAccess(paths, schema.indexKeyNames, 'IndexKey:')
}

/** In a filter, the keys of indexes other than the one being read are ordinary attributes. `key` is the one being read. */
export function checkFilterAccess(schema: DataSchema, key: KeySchema, paths: Path[]): void {
  checkPaths({ ...schema, indexKeyNames: namesOf(key) }, paths)
}

/** Works like `checkPaths`, in the wording of PartiQL. */
export function checkStatementPaths(schema: DataSchema, paths: Path[]): void {
  checkKeyAccess(paths, schema.keyNames, 'Key')
  checkKeyAccess(paths, schema.indexKeyNames, 'IndexKey:')
}
