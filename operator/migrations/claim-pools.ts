/**
 * Adds its table's present pool to each claim that 0.1 wrote without one. Later versions did so when they reconciled the
 * Table, which leaves out a Table that has been paused since. Without the pool, its pods would never be removed.
 */
import type { Context } from '../reconcilers/context.ts'
import type { Table } from '../resources/table.ts'
import { poolIdOf } from '../specs/names.ts'

/** The caches and the records must be loaded. Errors: MetadataUnavailable; a claim has changed meanwhile. */
export async function migrateClaimPools(context: Context): Promise<void> {
  const { records } = context
  for (const name of records.names()) {
    const claim = records.claim(name)
    const resource = claim && !claim.resource ? placeOf(name, context) : undefined
    if (resource && !(await records.setClaim(name, { ...claim!, resource })))
      throw new Error(`The claim of the table ${name} has changed during its migration.`)
  }
}

/** Returns the fields of a Table that identify the pool in the table's placement. */
function placeOf(table: string, { records, caches, defaults }: Context): Table | undefined {
  const pool = records.placement(table)?.pool
  if (pool === undefined) return undefined
  const set = caches.statefulSets.list().find(({ metadata: { namespace = '', name } }) => {
    return poolIdOf(namespace, name, defaults.namespace) === pool
  })
  const [, owner, kind] = /^(.+)-(storage|pool)$/.exec(set?.metadata.name ?? '') ?? []
  if (!set || owner === undefined) return undefined
  const size = set.spec.volumeClaimTemplates?.[0]?.spec?.resources?.requests?.storage ?? '1Gi'
  const storage = { nodes: set.spec.replicas ?? 0, size, ...(kind === 'pool' && { pool: owner }) }
  return { metadata: { namespace: set.metadata.namespace, name: owner }, spec: { storage } } as Table
}
