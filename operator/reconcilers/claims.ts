/** Only a Table that holds the claim on its table name gets pods and a table. */
import { parseQualifiedName } from '../../server/data/model/account.ts'
import type { Claim, Records } from '../dataplane/records.ts'
import { type Table, tableNameOf } from '../resources/table.ts'
import type { Context } from './context.ts'

/** Returns the qualified name, by which the metadata and the cluster state know the table. */
export function tableKeyOf(table: Table, records: Records): string {
  return records.qualify(table, tableNameOf(table))
}

export function holdsName(table: Table, records: Records): boolean {
  const claim = records.claim(tableKeyOf(table, records))
  return claim !== undefined && !('retained' in claim) && claim.uid === table.metadata.uid
}

/**
 * Whether a Table had a table of which the metadata has no trace. A deletion leaves the claim behind, so this means that
 * the metadata is older than the table or belongs to a new installation.
 */
export function isUnknown(table: Table, records: Records): boolean {
  const key = tableKeyOf(table, records)
  return table.status?.tableId !== undefined && !records.claim(key) && !records.table(key)
}

export function owningTables(namespace: string, { caches, records }: Context): Table[] {
  return caches.tables.list(namespace).filter(table => holdsName(table, records))
}

/** Returns all Tables that ask for the table with this qualified name. */
export function tablesNamed(key: string, { caches, records }: Context): Table[] {
  const { account, name } = parseQualifiedName(key)
  const candidates = caches.tables.list(records.namespaceOf(account))
  return candidates.filter(table => tableNameOf(table) === name && tableKeyOf(table, records) === key)
}

/** Returns the namespace of the resource that holds a claim or held it last. */
export function namespaceOf(claim: Claim | undefined): string | undefined {
  return claim && ('retained' in claim ? claim.resource?.metadata.namespace : claim.namespace)
}
