import { type Clock, isReliable } from '../../base/clock.ts'
import { BoundedCache } from '../../base/collections/bounded-cache.ts'
import { type DynamoError, service } from '../../data/model/errors.ts'
import { isInNetworks } from '../../data/policy/network.ts'
import { SecretKey } from '../signing/secret-key.ts'
import type { Signature } from '../signing/signature.ts'
import { checkScope, checkSignature } from '../signing/verify.ts'
import { type AccessRequest, accessDenied, type Caller } from './caller.ts'
import { type Credential, keyCredential, sessionCredential } from './credential.ts'
import type { IdentityDirectory } from './directory.ts'
import { ACCOUNT_HEADER, ACCOUNT_ID, natsPassword } from './records.ts'
import { isSessionToken, type SessionTokens } from './session-tokens.ts'

const MAX_CACHED = 4096

/** Finds the credential of a request and verifies the signature with it, in DynamoDB's order of checks. */
export class Authenticator {
  readonly #directory: IdentityDirectory
  readonly #tokens: SessionTokens
  readonly #region: string
  readonly #keys = new BoundedCache<Credential>(MAX_CACHED)
  readonly #sessions = new BoundedCache<{ token: string; credential: Credential }>(MAX_CACHED)

  constructor(directory: IdentityDirectory, tokens: SessionTokens, region: string) {
    this.#directory = directory
    this.#tokens = tokens
    this.#region = region
  }

  /** It must be called whenever a user, a role or the session secret changes. */
  clearCache(): void {
    this.#keys.clear()
    this.#sessions.clear()
  }

  /** Tells whether the signature claims a credential of this installation. */
  recognizes({ scope, securityToken }: Signature): boolean {
    return isSessionToken(securityToken) || this.#findKey(scope.accessKeyId) !== undefined
  }

  /** Errors: those of verify.ts, UnrecognizedClientException, ExpiredTokenException, AccessDeniedException. */
  verify(request: AccessRequest, signature: Signature, signingName: string, clock: Clock): Caller {
    const time = clock.now()
    // Without a reliable time, the machine's own clock may be the right one.
    checkScope(signature, this.#region, signingName, time, isReliable(clock) ? time : clock.local?.now())
    const { accessKeyId } = signature.scope
    const credential = this.#findKey(accessKeyId) ?? this.#findSession(accessKeyId, signature.securityToken)
    if (!credential || time >= credential.revokedAt) throw unrecognized()
    if (credential.session && time >= credential.session.expiresAt)
      throw service('ExpiredTokenException', 'The security token included in the request is expired')
    checkSignature(request, signature, credential.secret)
    if (signature.securityToken !== undefined && !credential.session) throw unrecognized()
    checkSource(credential, request.sourceIp)
    const chosen = chosenAccount(request, signature, credential)
    const account = chosen ?? credential.principal.account
    return { request, time, region: this.#region, accessKeyId, credential, account, isActing: chosen !== undefined }
  }

  hasKey(accessKeyId: string): boolean {
    return this.#findKey(accessKeyId) !== undefined
  }

  /** Verifies a login at the NATS port. Errors: UnrecognizedClientException, AccessDeniedException. */
  verifyPassword(request: AccessRequest, accessKeyId: string, password: string, time: number): Caller {
    const credential = this.#findKey(accessKeyId)
    if (!credential?.secret.hasPassword(password, natsPassword) || time >= credential.revokedAt)
      throw service('UnrecognizedClientException', 'The user is no valid access key ID, or the password is wrong')
    checkSource(credential, request.sourceIp)
    const { account } = credential.principal
    return { request, time, region: this.#region, accessKeyId, credential, account, isActing: false }
  }

  #findKey(accessKeyId: string): Credential | undefined {
    const cached = this.#keys.get(accessKeyId)
    if (cached) return cached
    const key = this.#directory.findKey(accessKeyId)
    return key && this.#keys.put(accessKeyId, keyCredential(key))
  }

  #findSession(accessKeyId: string, token: string | undefined): Credential | undefined {
    if (token === undefined) return undefined
    const cached = this.#sessions.get(accessKeyId)
    if (cached?.token === token) return cached.credential
    const credential = this.#openSession(token)
    if (credential?.accessKeyId !== accessKeyId) return undefined
    // A hundred characters of policy can compile to as much memory as the rest of a session.
    const weight = 1 + (credential.session?.policy?.length ?? 0) / 100
    return this.#sessions.put(accessKeyId, { token, credential }, weight).credential
  }

  #openSession(token: string): Credential | undefined {
    const opened = this.#tokens.open(token)
    if (!opened) return undefined
    const { session, secretAccessKey } = opened
    if (this.#directory.hasLostSource(session)) return undefined
    const origin = session.origin && this.#directory.findKey(session.origin.accessKeyId)
    if (session.origin && !(origin && this.#tokens.isOrigin(session, origin.secret))) return undefined
    const role = session.role && this.#directory.findRole(session.role.arn)
    if (role?.id !== session.role?.id) return undefined
    return sessionCredential(session, new SecretKey(secretAccessKey), origin, role)
  }
}

function checkSource({ networks, principal }: Credential, sourceIp: string): void {
  for (const allowed of networks) {
    if (!isInNetworks(sourceIp, allowed))
      throw accessDenied(`User: ${principal.arn} is not authorized to send requests from the address ${sourceIp}`)
  }
}

function chosenAccount({ headers }: AccessRequest, { scope }: Signature, credential: Credential): string | undefined {
  const account = headers[ACCOUNT_HEADER]
  if (account === undefined) return undefined
  if (typeof account !== 'string' || !ACCOUNT_ID.test(account) || !scope.signedHeaders.includes(ACCOUNT_HEADER))
    throw accessDenied('The X-Tavola-Account header must be signed and contain an account ID of 12 digits')
  if (credential.identity.isAdministrator) return account
  if (account === credential.principal.account) return undefined
  throw accessDenied(`User: ${credential.principal.arn} is not an administrator and cannot act in another account`)
}

function unrecognized(): DynamoError {
  return service('UnrecognizedClientException', 'The security token included in the request is invalid.')
}
