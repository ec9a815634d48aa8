/**
 * Keeps the namespaces of the shared account from adopting or restoring each other's tables, and records a Table's
 * consent to restores in other accounts, which the API servers enforce.
 */
import { isDeepStrictEqual } from 'node:util'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import type { OwnerRecord } from '../../../server/services/backup/records.ts'
import { SHARE_ACROSS_ACCOUNTS, SHARED_WITH, type Table } from '../../resources/table.ts'
import { namespaceOf } from '../claims.ts'
import type { Context } from '../context.ts'
import type { TableStep } from './reconcile-state.ts'

const MAX_SHARES = 100
const NAMESPACE = /^[a-z0-9-]{1,63}$/

/** Records who may use the table, because its backups outlive its claim. */
export const recordOwner: TableStep = async ({ table, key, record }, { records }) => {
  if (!record) return undefined
  const { namespace = '', annotations } = table.metadata
  const acrossAccounts = annotations?.[SHARE_ACROSS_ACCOUNTS] === 'true'
  if (records.accountOf(table) !== DEFAULT_ACCOUNT && !acrossAccounts && !records.owner(record.id)) return undefined
  const listed = annotations?.[SHARED_WITH] ?? ''
  // Across accounts, only whole entries count, so that `team*` or `not:team` does not admit the namespace `team`.
  const names = acrossAccounts
    ? listed.split(/[\s,]+/).filter(name => NAMESPACE.test(name))
    : listed.match(/[a-z0-9-]{1,63}/g)
  const sharedWith = names?.slice(0, MAX_SHARES) ?? []
  const owner: OwnerRecord = { table: key, namespace, sharedWith, ...(acrossAccounts && { acrossAccounts }) }
  if (isDeepStrictEqual(records.owner(record.id), owner) || (await records.setOwner(record.id, owner))) return undefined
  return { reason: 'Claiming', message: 'The owner is being recorded.', requeueMs: 100 }
}

/** Whether a Table may copy `source`, which must be a table of the other namespace `from`. */
export function isSharedBy(
  from: string,
  table: Table,
  source: { name: string; id: string },
  context: Context,
): boolean {
  const { records } = context
  const owner = records.owner(source.id)
  if (owner?.namespace !== from) return false
  if (records.accounts.get(from) === records.accountOf(table)) return mayUse(table, source, context)
  return owner.acrossAccounts === true && owner.sharedWith.includes(table.metadata.namespace ?? '')
}

/** Whether a Table may take over or copy `source`, a live or deleted table of its account. */
export function mayUse(table: Table, source: { name: string; id: string }, context: Context): boolean {
  const { records, defaults, caches } = context
  const { namespace = '' } = table.metadata
  if (records.accountOf(table) !== DEFAULT_ACCOUNT || namespace === defaults.namespace) return true
  const owner = records.owner(source.id)
  if (owner) return owner.namespace === namespace || owner.sharedWith.includes(namespace)
  // Without an owner record, only the claim or a Backup of this namespace is evidence.
  if (records.table(source.name)?.id === source.id) return namespaceOf(records.claim(source.name)) === namespace
  return caches.backups.list(namespace).some(({ status }) => status?.tableId === source.id)
}
