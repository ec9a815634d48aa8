import { otherAccount, tableOfResource } from '../../data/model/arn.ts'
import { validation } from '../../data/model/errors.ts'
import { Budget } from '../../data/policy/context.ts'
import type { AccessControl } from '../access/access-control.ts'
import { checkPermission } from '../access/authorizer.ts'
import { accessDenied, type Caller } from '../access/caller.ts'
import type { Permission } from '../access/permission.ts'
import { ACCOUNT_ID } from '../access/records.ts'
import type { Authorization } from '../operation.ts'
import { checkNewPolicy, LOCK_OUT, locksOut } from './new-policy.ts'
import { type ResourceCatalog, Resources } from './resources.ts'

/** No valid request names more tables than this. */
const MAX_REFRESHES = 100

/** Authorizes a decoded request and chooses the account in which its handler runs. */
export class PermissionChecker {
  readonly #access: AccessControl
  readonly #catalog: ResourceCatalog

  constructor(access: AccessControl, catalog: ResourceCatalog) {
    this.#access = access
    this.#catalog = catalog
  }

  /**
   * It is synchronous unless a table is missing from the cache.
   * Errors: AccessDeniedException, ValidationException.
   */
  check(
    caller: Caller,
    needs: (resources: Resources) => Permission[],
    checksAccounts = false,
  ): Authorization | Promise<Authorization> {
    const { mode, audit } = this.#access
    if (mode === 'open' && audit.sinks.length === 0) return { account: caller.account }
    const resources = new Resources(this.#catalog, caller.account)
    const permissions = needs(resources)
    if (checksAccounts && caller.credential && permissions.some(permission => isForeign(caller, permission)))
      this.#checkAccounts(caller, permissions)
    if (resources.missing.length === 0 || !caller.credential) return this.#decide(caller, permissions)
    // Another server may just have created the table, with tags or a policy that change the decision.
    return this.#refresh(resources).then(() =>
      this.#decide(caller, needs(new Resources(this.#catalog, caller.account))),
    )
  }

  #decide(caller: Caller, permissions: Permission[]): Authorization {
    if (caller.credential) for (const permission of permissions) this.#checkLockOut(caller, permission)
    const refusals = this.#access.authorize(caller, permissions)
    if (!caller.credential) return { account: caller.account, refusals }
    for (const permission of permissions) checkNewPolicy(permission)
    const first = permissions[0]
    if (first?.rule !== 'shared' || !isForeign(caller, first)) return { account: caller.account, refusals }
    return { account: first.resource.account!, guest: caller.account, refusals }
  }

  #checkLockOut(caller: Caller, permission: Permission): void {
    if (!locksOut(caller, permission)) return
    this.#access.audit.denied(caller, { permission, denial: 'because the new policy would lock the caller out' })
    throw accessDenied(LOCK_OUT)
  }

  /** DynamoDB refuses these uses of another account's resources before it consults any policy. */
  #checkAccounts(caller: Caller, permissions: Permission[]): void {
    const shared = permissions.filter(({ rule }) => rule === 'shared')
    const isMixed = new Set(shared.map(({ resource }) => resource.account ?? caller.account)).size > 1
    const permission = permissions.find(
      each => isForeign(caller, each) && (isMixed || isForOwnerOnly(each) || lacksConsent(caller, each)),
    )
    if (!permission) return
    this.#access.audit.denied(caller, { permission, denial: 'because it belongs to another account' })
    throw isMixed
      ? validation('Invalid request! All tables in the request must be from a single account.')
      : otherAccount()
  }

  async #refresh({ missing }: Resources): Promise<void> {
    const distinct = new Map(missing.map(table => [`${table.account}/${table.name}`, table]))
    const valid = [...distinct.values()]
      .slice(0, MAX_REFRESHES)
      .filter(({ account, name }) => ACCOUNT_ID.test(account) && tableOfResource(`table/${name}`))
    await Promise.all(valid.map(({ account, name }) => this.#catalog.tables.refreshIn(account, name)))
  }
}

function isForeign(caller: Caller, { resource }: Permission): boolean {
  return resource.account !== undefined && resource.account !== caller.account
}

/** A PartiQL statement cannot reach another account either, but it is denied like any other statement. */
function isForOwnerOnly({ rule, action, followsConsent }: Permission): boolean {
  return rule === undefined && !followsConsent && !action.startsWith('dynamodb:PartiQL')
}

/** The refusal is the same whether or not the resource exists. */
function lacksConsent(caller: Caller, permission: Permission): boolean {
  if (permission.rule !== 'consent') return false
  const { decision } = checkPermission(caller, permission, new Budget())
  return decision?.policy === 'resource' && !decision.isAllowed
}
