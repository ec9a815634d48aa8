import type { Tag } from '../../data/model/table.ts'
import type { Budget, ContextValue } from '../../data/policy/context.ts'
import type { Policy, PolicyRequest, Principal } from '../../data/policy/policy.ts'
import { firstValue } from '../signing/signature.ts'
import type { Caller } from './caller.ts'

export type Resource = {
  arn: string
  /** `arn` stands for all resources that start with it, such as the objects that an import reads. */
  isPrefix?: boolean
  /** The owner. Without one, the resource counts as the caller's. */
  account?: string
  tags?: Tag[]
  /** A resource policy as stored, or a compiled trust policy. */
  policy?: string | Policy
}

/** The condition keys of one action, in lower case. They are computed only when a policy asks for them. */
export type ConditionKeys = { get(key: string): ContextValue }

/** A part of a request that can be refused alone: the position of a statement, or a partition key of a SELECT. */
export type Part = number | string

/** One action on one resource. A request needs all of its permissions, except those of its parts. */
export type Permission = {
  action: string
  resource: Resource
  keys?: ConditionKeys
  /** A denial refuses only this part. The handler must then leave the part out. */
  part?: Part
  /** With `unlessDenied`, the action needs an Allow after all, unless the caller has all of these permissions. */
  implied?: { by(): Permission[]; description: string }
  /** An earlier permission has the rule `consent`, so this one treats the other account's resource as the caller's. */
  followsConsent?: boolean
  /** The request attaches this policy to the resource. */
  newPolicy?: { document: string; mayLockOut: boolean }
  /**
   * By default, the resource must be in the caller's account and the policies must allow the action.
   * - `shared`: the resource's policy can also admit other accounts.
   * - `trust`: as `shared`, but the resource's policy must always agree.
   * - `consent`: as `shared`, but the handler runs in the caller's account. It also binds an acting administrator.
   * - `owner`: only the account is checked.
   * - `unlessDenied`: as `owner`, but an explicit Deny applies.
   * - `administrator`: the caller must also be an administrator.
   */
  rule?: 'shared' | 'trust' | 'consent' | 'owner' | 'unlessDenied' | 'administrator'
}

export function adminPermission(name: string): Permission {
  return { action: `tavola:${name}`, resource: { arn: '*' }, rule: 'administrator' }
}

const RESOURCE_TAG = 'aws:resourcetag/'

const GLOBAL_KEYS = new Map<string, (caller: Caller, resource: Resource) => ContextValue>([
  ['aws:sourceip', ({ request }) => request.sourceIp],
  ['aws:securetransport', ({ request }) => String(request.isSecure)],
  ['aws:useragent', ({ request }) => firstValue(request.headers['user-agent'])],
  ['aws:referer', ({ request }) => firstValue(request.headers.referer)],
  ['aws:currenttime', ({ time }) => new Date(time).toISOString()],
  ['aws:epochtime', ({ time }) => String(Math.floor(time / 1000))],
  ['aws:requestedregion', ({ region }) => region],
  ['aws:viaawsservice', () => 'false'],
  ['aws:resourceaccount', (caller, resource) => resource.account ?? caller.account],
])

/** Presents a caller and a permission to the policy evaluator. */
export class PermissionRequest implements PolicyRequest {
  readonly principal: Principal
  readonly action: string
  readonly resource: string
  readonly isPrefix: boolean | undefined
  readonly budget: Budget
  readonly #caller: Caller
  readonly #permission: Permission

  constructor(caller: Caller, principal: Principal, permission: Permission, budget: Budget) {
    this.principal = principal
    this.action = permission.action
    this.resource = permission.resource.arn
    this.isPrefix = permission.resource.isPrefix
    this.budget = budget
    this.#caller = caller
    this.#permission = permission
  }

  get(key: string): ContextValue {
    const { resource, keys } = this.#permission
    if (key.startsWith(RESOURCE_TAG)) {
      const name = key.slice(RESOURCE_TAG.length)
      return resource.tags?.find(({ Key }) => Key.length === name.length && Key.toLowerCase() === name)?.Value
    }
    return GLOBAL_KEYS.get(key)?.(this.#caller, resource) ?? this.#caller.credential?.keys.get(key) ?? keys?.get(key)
  }
}
