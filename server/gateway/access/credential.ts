/** A credential is a long-term key or a session, with everything that requests need to know about it. */
import type { Network } from '../../data/policy/network.ts'
import { parsePolicy } from '../../data/policy/parse.ts'
import type { Policy, Principal } from '../../data/policy/policy.ts'
import type { SecretKey } from '../signing/secret-key.ts'
import type { OwnedKey } from './directory.ts'
import type { Identity, Role } from './identities.ts'
import type { Session } from './session-tokens.ts'

export type Credential = {
  accessKeyId: string
  secret: SecretKey
  /** The long-term key behind the credential stops working at this time. */
  revokedAt: number
  identity: Identity
  principal: Principal
  /** A request must come from a network of each of these lists. */
  networks: Network[][]
  /** The condition keys that describe the principal, in lower case. */
  keys: Map<string, string>
  session?: Session
  sessionPolicy?: Policy
}

export function keyCredential({ accessKeyId, secret, expiresAt, user }: OwnedKey): Credential {
  return { accessKeyId, secret, revokedAt: expiresAt, networks: networksOf(user), ...asUser(user) }
}

/** A session has a role, an origin or both. It keeps the source networks of its origin. */
export function sessionCredential(session: Session, secret: SecretKey, origin?: OwnedKey, role?: Role): Credential {
  const subject = role ? asRole(role, session.role!.sessionName) : asUser(origin!.user)
  subject.keys.set('aws:tokenissuetime', new Date(session.issuedAt).toISOString())
  subject.keys.set('aws:multifactorauthpresent', 'false')
  for (const [key, value] of Object.entries(session.keys ?? {})) subject.keys.set(key, value)
  return {
    accessKeyId: session.accessKeyId,
    secret,
    revokedAt: origin?.expiresAt ?? Number.POSITIVE_INFINITY,
    networks: networksOf(origin?.user, role),
    ...subject,
    session,
    sessionPolicy: session.policy === undefined ? undefined : parsePolicy(session.policy, 'session'),
  }
}

export function sessionArn({ account, name }: Pick<Role, 'account' | 'name'>, sessionName: string): string {
  return `arn:aws:sts::${account}:assumed-role/${name}/${sessionName}`
}

/** Turns tags into condition keys such as `aws:principaltag/team`. */
export function tagKeys(prefix: string, tags: Record<string, string>): Record<string, string> {
  return Object.fromEntries(Object.entries(tags).map(([key, value]) => [`${prefix}/${key.toLowerCase()}`, value]))
}

type Subject = Pick<Credential, 'identity' | 'principal' | 'keys'>

function asUser(user: Identity): Subject {
  const keys = principalKeys(user, 'User', user.id).set('aws:username', user.name)
  return { identity: user, principal: { account: user.account, arn: user.arn }, keys }
}

function asRole(role: Role, sessionName: string): Subject {
  const principal = { account: role.account, arn: sessionArn(role, sessionName), roleArn: role.arn }
  return { identity: role, principal, keys: principalKeys(role, 'AssumedRole', `${role.id}:${sessionName}`) }
}

function principalKeys({ arn, account, tags }: Identity, type: string, userId: string): Map<string, string> {
  return new Map([
    ['aws:principalarn', arn],
    ['aws:principalaccount', account],
    ['aws:principaltype', type],
    ['aws:principalisawsservice', 'false'],
    ['aws:userid', userId],
    ...Object.entries(tagKeys('aws:principaltag', tags)),
  ])
}

function networksOf(...identities: (Identity | undefined)[]): Network[][] {
  return identities.map(identity => identity?.networks ?? []).filter(networks => networks.length > 0)
}
