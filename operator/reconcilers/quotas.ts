/** Turns all TableQuotas into one record per account, which the API servers enforce. */

import { DEFAULT_ACCOUNT } from '../../server/data/model/account.ts'
import { QUOTA_NAMES, type QuotaRecord, type Quotas, quotaKey } from '../../server/gateway/admission/quota-record.ts'
import { QUOTAS } from '../../server/ports/metadata/keys.ts'
import { bytesOf } from '../kube/quantity.ts'
import { TABLE_QUOTAS, type TableQuota } from '../resources/quota.ts'
import { type Finding, readiness } from '../specs/conditions.ts'
import { sharesAccount } from './account.ts'
import type { Context } from './context.ts'
import { writeStatus } from './write-status.ts'

const OWNER = 'operator'

/** Errors: KubeError; MetadataUnavailable. */
export async function reconcileQuotas(context: Context): Promise<undefined> {
  const { caches, records, metadata } = context
  const resources = caches.quotas.list()
  const quotas = await validQuotas(context)
  const stored = new Map((await metadata.list(QUOTAS)).map(({ key, value }) => [key, value]))
  for (const [namespace, account] of records.accounts) {
    if (account === DEFAULT_ACCOUNT) continue
    const key = quotaKey(account)
    const limits = limitsOf(namespace, quotas)
    const value = JSON.stringify({ ...limits, owner: OWNER })
    if (Object.keys(limits).length > 0) {
      if (value !== stored.get(key)) await metadata.commit({ guards: [], puts: [{ key, value }] })
    } else if ((JSON.parse(stored.get(key) ?? '{}') as QuotaRecord).owner === OWNER)
      await metadata.commit({ guards: [], deletes: [key] })
  }
  for (const quota of resources) {
    const findings = readiness(effectOf(quota, context), true)
    await writeStatus(TABLE_QUOTAS, quota, caches.quotas, { findings }, context)
  }
}

/** Lists the quotas of the operator's namespace. It bypasses the cache, because an incomplete one would lift limits. */
async function validQuotas({ client, defaults: { namespace } }: Context): Promise<TableQuota[]> {
  return (await client.list(TABLE_QUOTAS, { namespace })).items
}

/** A limit for the namespace replaces the default limit of the same name. */
function limitsOf(namespace: string, quotas: TableQuota[]): Quotas {
  return {
    ...lowest(quotas.filter(({ spec }) => !spec.namespaces)),
    ...lowest(quotas.filter(({ spec }) => spec.namespaces?.includes(namespace))),
  }
}

function lowest(quotas: TableQuota[]): Quotas {
  const all = quotas.map(({ spec }) => ({ ...spec, bytes: spec.size === undefined ? undefined : bytesOf(spec.size) }))
  const limits = QUOTA_NAMES.map(name => [name, Math.min(...all.flatMap(limits => limits[name] ?? []))] as const)
  return Object.fromEntries(limits.filter(([, limit]) => Number.isFinite(limit)))
}

function effectOf({ metadata, spec }: TableQuota, context: Context): Finding {
  const { defaults, tenancy } = context
  if (metadata.namespace !== defaults.namespace) {
    const message = `A TableQuota has an effect only in the namespace ${defaults.namespace}.`
    return { status: false, reason: 'WrongNamespace', message }
  }
  const shared = spec.namespaces?.filter(namespace => sharesAccount(namespace, context)) ?? []
  if (tenancy.isolates && shared.length === 0)
    return { status: true, reason: 'Enforced', message: 'The limits apply to each namespace with its own account.' }
  const message = tenancy.isolates
    ? `These namespaces share the default account, so the limits do not apply to them: ${shared.join(', ')}.`
    : 'Namespaces get their own accounts and limits only when authentication is required.'
  return { status: false, reason: 'SharedAccount', message }
}
