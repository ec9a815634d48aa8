/**
 * Keeps the namespaces of the shared account from adopting or restoring each other's tables. Between accounts, the API
 * servers do this.
 */
import { isDeepStrictEqual } from 'node:util'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import { SHARED_WITH, type Table } from '../../resources/table.ts'
import { namespaceOf } from '../claims.ts'
import type { Context } from '../context.ts'
import type { TableStep } from './reconcile-state.ts'

const MAX_SHARES = 100

/** Records who may use the table, because its backups outlive its claim. */
export const recordOwner: TableStep = async ({ table, name, record }, { records }) => {
  if (!record || records.accountOf(table) !== DEFAULT_ACCOUNT) return undefined
  const { namespace = '', annotations } = table.metadata
  const sharedWith = annotations?.[SHARED_WITH]?.match(/[a-z0-9-]{1,63}/g)?.slice(0, MAX_SHARES) ?? []
  const owner = { table: name, namespace, sharedWith }
  if (isDeepStrictEqual(records.owner(record.id), owner) || (await records.setOwner(record.id, owner))) return undefined
  return { reason: 'Claiming', message: 'The owner is being recorded.', requeueMs: 100 }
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
