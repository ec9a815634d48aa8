/** A table belongs to one resource: the first that asks for its name. */
import type { Claim } from '../../dataplane/records.ts'
import { FINALIZER, TABLES } from '../../resources/table.ts'
import { holdsName, isUnknown } from '../claims.ts'
import type { Context } from '../context.ts'
import { mayUse } from './ownership.ts'
import { findTable, patchTable, type ReconcileState, type TableStep } from './reconcile-state.ts'

const REQUEUE_MS = 30_000

/** Adds the finalizer before anything is created, so that a deletion leaves nothing behind. */
export const finalizer: TableStep = async (work, context) => {
  const finalizers = work.table.metadata.finalizers ?? []
  if (!finalizers.includes(FINALIZER))
    await patchTable(work, context, { metadata: { finalizers: [...finalizers, FINALIZER] } })
  return undefined
}

export const claim: TableStep = async (work, context) => {
  const { records } = context
  const { name, key, table } = work
  const { namespace = '', name: own, uid = '' } = table.metadata
  const present = records.claim(key)
  if (!holdsName(table, records)) {
    // Without a claim, nothing is created in the table's place, and deleting the resource leaves its volumes alone.
    if (isUnknown(table, records)) {
      const message = `etcd has no record of the table ${name}. Run \`kubectl tavola recover\`. To give the table up, delete this resource; its volumes are kept.`
      return { reason: 'TableUnknown', message, requeueMs: REQUEUE_MS, isFault: true }
    }
    const owner = await otherOwner(present, work, context)
    if (owner) {
      const message = `The table ${name} belongs to ${owner}. Use another tableName.`
      return { reason: 'NameTaken', message, requeueMs: REQUEUE_MS, isFault: true }
    }
    const claimed = { namespace, name: own, uid, resource: present?.resource, former: present?.former }
    if (records.claim(key) !== present || !(await records.setClaim(key, claimed)))
      return { reason: 'Claiming', message: `The name ${name} is being claimed.`, requeueMs: 100 }
  }
  findTable(work, context)
  const isGone = [undefined, 'DELETING'].includes(records.table(key)?.status)
  // Changing the spec after the table was deleted requests a new table.
  const observed = table.status?.observedGeneration ?? -1
  if (isGone && observed >= 0 && observed !== table.metadata.generation) work.tableId = undefined
  return undefined
}

/** Bypasses the cache, which may not contain a new resource yet. */
async function isThere(claim: { namespace: string; name: string; uid: string }, { client }: Context): Promise<boolean> {
  return (await client.get(TABLES, claim.namespace, claim.name))?.metadata.uid === claim.uid
}

/** Describes the owner that keeps a Table from taking over a claim. It is named only to its own namespace. */
async function otherOwner(
  claim: Claim | undefined,
  { table, key }: ReconcileState,
  context: Context,
): Promise<string | undefined> {
  const { namespace } = table.metadata
  if (claim && !('retained' in claim) && (await isThere(claim, context)))
    return claim.namespace === namespace ? `the Table ${namespace}/${claim.name}` : 'a Table in another namespace'
  const record = context.records.table(key)
  // A table from the API has neither a claim nor an owner until a Table asks for it.
  if (!record || !(claim ?? context.records.owner(record.id))) return undefined
  return mayUse(table, record, context) ? undefined : 'another namespace'
}
