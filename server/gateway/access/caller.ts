import { type DynamoError, service } from '../../data/model/errors.ts'
import type { SignedRequest } from '../signing/canonical-request.ts'
import type { Credential } from './credential.ts'

const MAX_KEY_ID_LENGTH = 128

/** An HTTP request as access control sees it. */
export type AccessRequest = SignedRequest & {
  id: string
  /** The name of the operation, for the audit log. */
  operation: string
  sourceIp: string
  isSecure: boolean
}

/** The sender of one request. */
export type Caller = {
  request: AccessRequest
  time: number
  region: string
  accessKeyId: string | undefined
  /** It is undefined if the request is served without verification. */
  credential: Credential | undefined
  /** Table names without an ARN refer to this account. */
  account: string
  /** An administrator has chosen `account` with the account header. */
  isActing: boolean
  /** The session that the request starts if it is allowed, for the audit log. */
  newSession?: { accessKeyId: string; arn: string }
}

/** An unverified caller appears as the root of its account. */
export function callerArn({ credential, account }: Caller): string {
  return credential?.principal.arn ?? `arn:aws:iam::${account}:root`
}

/**
 * Names a caller to the owner of the tables that it uses. All sessions of a role have one name. The owner does not learn
 * the names of another account's users and roles.
 */
export function callerName({ credential, accessKeyId, isActing }: Caller, owner: string): string {
  if (!credential) return unverifiedName(accessKeyId)
  const { account, arn } = credential.identity
  if (account === owner) return arn
  return isActing ? 'administrator' : `account ${account}`
}

/** The client can choose any ID, so its length is limited. */
export function unverifiedName(accessKeyId = ''): string {
  return `key ${accessKeyId.slice(0, MAX_KEY_ID_LENGTH)}`
}

export function accessDenied(message: string): DynamoError {
  return service('AccessDeniedException', message)
}
