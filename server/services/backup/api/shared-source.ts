/** Finds the source of a restore in another account, and declares the consent that it needs. */

import { DEFAULT_ACCOUNT } from '../../../data/model/account.ts'
import { parseArn, tableArn } from '../../../data/model/arn.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { documentOf, type StatementDocument } from '../../../data/policy/outline.ts'
import { RESTORE_TO_OTHER_ACCOUNT } from '../../../data/policy/vocabulary.ts'
import type { Caller } from '../../../gateway/access/caller.ts'
import type { Permission } from '../../../gateway/access/permission.ts'
import type { BackupRecord } from '../records.ts'
import type { BackupCall } from '../services.ts'

/** `table` is the live table, whose policy also decides about its backups. */
type SharedSource = { table: TableRecord; backup?: BackupRecord }

const RESOURCES = {
  table: /^table\/([\w.-]{3,255})$/,
  backup: /^table\/([\w.-]{3,255})\/backup\/(\d{13,14}-[0-9a-f]{8})$/,
}

/** The handler gets the records that were authorized, because another table may have taken the name since. */
const authorized = new WeakMap<Caller, SharedSource>()

/** Returns the permissions on the source, or undefined unless a verified caller names one in another account. */
export async function lookUpShared(
  given: string | undefined,
  kind: keyof typeof RESOURCES,
  call: BackupCall,
): Promise<((action: string) => Permission[]) | undefined> {
  const { caller, region } = call
  const arn = parseArn(given ?? '')
  if (!caller?.credential || !arn || arn.account === call.account) return undefined
  authorized.delete(caller)
  const { account } = arn
  const [, name, id] = RESOURCES[kind].exec(arn.resource) ?? []
  if (name === undefined || arn.region !== region || !/^\d{12}$/.test(account)) return undefined
  const source = await findSource(account, name, id, call)
  if (source) authorized.set(caller, source)
  const { Version, Statement = [] } = source?.table.resourcePolicy?.document
    ? documentOf(source.table.resourcePolicy.document)
    : {}
  const policyOf = (statements: StatementDocument[]) =>
    statements.length > 0 ? JSON.stringify({ Version, Statement: statements }) : undefined
  const denials = Statement.filter(({ Effect }) => Effect === 'Deny')
  // An administrator's condition keys describe its own account, so they must not satisfy an Allow.
  const stored = caller.isActing ? denials : Statement
  const annotated = source ? await annotatedGrant(source.table, caller, call) : []
  const table = { arn: tableArn({ region, account }, name), account, tags: source?.table.tags }
  // The source can forbid the operation, but only the caller's own policies can allow it.
  const guarded = { ...table, policy: policyOf(denials) }
  return action => [
    {
      action: RESTORE_TO_OTHER_ACCOUNT,
      resource: { ...table, policy: policyOf([...stored, ...annotated]) },
      rule: 'consent',
    },
    { action, resource: { ...guarded, arn: given! }, followsConsent: true },
    ...(kind === 'backup' ? [{ action, resource: guarded, rule: 'unlessDenied' as const, followsConsent: true }] : []),
  ]
}

/** Returns the source that the request was authorized to copy from another account. Errors: ValidationException. */
export async function sharedSource({ caller, backup }: BackupCall): Promise<SharedSource | undefined> {
  const source = caller && authorized.get(caller)
  if (!source) return undefined
  await backup.sources.requireOwnSecret(source.backup?.table ?? source.table)
  return source
}

/** A table cannot consent for an earlier table of its name. */
async function findSource(
  account: string,
  name: string,
  id: string | undefined,
  { backup: { sources } }: BackupCall,
): Promise<SharedSource | undefined> {
  const table = await sources.table(account, name)
  if (id === undefined) return table && { table }
  const backup = await sources.backup(account, name, id)
  return table && backup?.table.id === table.id ? { table, backup } : undefined
}

/**
 * Returns the statement that the annotations of a Table stand for. Several namespaces share the default account, so
 * there it is only for the operator, which checks the namespace.
 */
async function annotatedGrant(table: TableRecord, caller: Caller, call: BackupCall): Promise<StatementDocument[]> {
  const { account, isActing } = caller
  if ((account === DEFAULT_ACCOUNT && !isActing) || !(await call.backup.sources.isSharedWith(table, account))) return []
  const grant = { Principal: { AWS: account }, Action: RESTORE_TO_OTHER_ACCOUNT, Resource: '*' }
  return [{ Sid: 'tavola.dev/shared-with', Effect: 'Allow', ...grant }]
}
