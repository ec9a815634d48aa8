/** A compiled policy finds the statement that applies to a request. */
import type { Condition } from './conditions.ts'
import type { Context } from './context.ts'
import type { Pattern } from './pattern.ts'
import type { Matcher } from './values.ts'
import { RESTORE_TO_OTHER_ACCOUNT } from './vocabulary.ts'

export type PolicyKind = 'identity' | 'session' | 'resource' | 'trust'

/** `aws` holds ARNs, account IDs and `*`. */
export type Principals = { aws: Set<string>; federated: Set<string> }

export type Statement = {
  /** The Sid, or the position as `#1`. */
  id: string
  effect: 'Allow' | 'Deny'
  actions: Pattern[]
  isNotAction: boolean
  /** The entries of `Action` as they are written, in lower case. */
  listedActions: string[]
  resources: Matcher
  /** It replaces `resources` for a prefix, so that a Deny of any resource under it applies, and an Allow of all. */
  resourcesUnder: Matcher
  isNotResource: boolean
  principals: Principals | undefined
  isNotPrincipal: boolean
  conditions: Condition[]
  /** It is an Allow whose condition names a key that limits the items or attributes of a read. */
  limitsReads: boolean
}

export type Principal = {
  account: string
  /** The ARN of a user, a role session or, if `isFederated`, an OIDC provider. */
  arn: string
  roleArn?: string
  isFederated?: boolean
}

export interface PolicyRequest extends Context {
  readonly principal: Principal
  /** Actions are cache keys, so they must come from the server's code and never from a client. */
  readonly action: string
  readonly resource: string
  /** The request concerns every resource whose ARN starts with `resource`. */
  readonly isPrefix?: boolean
}

/** How closely a statement names the caller. The closer it is, the fewer other policies have to agree. */
export const Named = { not: 0, byAccount: 1, byRole: 2, directly: 3 } as const

export type Match = { policy: PolicyKind; statement: Statement; named: number }

/**
 * These actions have none of the keys that limit a read, so `ForAllValues` and `IfExists` would hold, and allow them to
 * reach every item. The NATS port and triggers need GetRecords too.
 */
const WHOLE_READS = [
  'dynamodb:searchvectors',
  'dynamodb:getrecords',
  'dynamodb:exporttabletopointintime',
  'tavola:revertitems',
  RESTORE_TO_OTHER_ACCOUNT.toLowerCase(),
]

/** A resource policy allows these only by name, because its wildcards may be older than the action. */
const CONSENTS = [RESTORE_TO_OTHER_ACCOUNT.toLowerCase(), 'tavola:revertitems']

export class Policy {
  readonly #kind: PolicyKind
  readonly #statements: Statement[]
  readonly #byAction = new Map<string, Statement[]>()

  constructor(kind: PolicyKind, statements: Statement[]) {
    this.#kind = kind
    this.#statements = statements.toSorted((a, b) => Number(a.effect === 'Allow') - Number(b.effect === 'Allow'))
  }

  /** Returns a matching Deny, or else the Allow that names the caller most closely. Errors: BudgetExceeded. */
  match(request: PolicyRequest): Match | undefined {
    let best: Match | undefined
    for (const statement of this.#statementsFor(request)) {
      const named = naming(statement, request.principal)
      if (named <= (best?.named ?? Named.not) || !applies(statement, request)) continue
      best = { policy: this.#kind, statement, named }
      if (statement.effect === 'Deny' || named === Named.directly) break
    }
    return best
  }

  #statementsFor({ action, budget }: PolicyRequest): Statement[] {
    const cached = this.#byAction.get(action)
    if (cached) return cached
    const name = action.toLowerCase()
    const readsAll = WHOLE_READS.includes(name)
    const isConsent = CONSENTS.includes(name)
    const statements = this.#statements.filter(({ effect, actions, isNotAction, listedActions, limitsReads }) => {
      if (readsAll && limitsReads) return false
      if (isConsent && effect === 'Allow' && this.#kind === 'resource') return listedActions.includes(name)
      return actions.some(pattern => pattern.matches(name, budget)) !== isNotAction
    })
    this.#byAction.set(action, statements)
    return statements
  }
}

function applies(statement: Statement, request: PolicyRequest): boolean {
  const resources = request.isPrefix ? statement.resourcesUnder : statement.resources
  if (resources(request.resource, request) === statement.isNotResource) return false
  for (const condition of statement.conditions) if (!condition(request)) return false
  return true
}

function naming({ principals, isNotPrincipal, effect }: Statement, principal: Principal): number {
  if (principals === undefined) return Named.directly
  const { aws, federated } = principals
  if (principal.isFederated)
    return federated.has(principal.arn) || (effect === 'Deny' && aws.has('*')) ? Named.directly : Named.not
  const named = namingIn(aws, principal)
  if (!isNotPrincipal) return named
  // Listing an account under NotPrincipal does not exempt its users from a Deny.
  return named >= (effect === 'Deny' ? Named.byRole : Named.byAccount) ? Named.not : Named.directly
}

function namingIn(names: Set<string>, { arn, roleArn, account }: Principal): number {
  if (names.has('*') || names.has(arn)) return Named.directly
  if (roleArn !== undefined && names.has(roleArn)) return Named.byRole
  return names.has(account) ? Named.byAccount : Named.not
}
