import { DynamoError } from '../../data/model/errors.ts'
import { Budget } from '../../data/policy/context.ts'
import { checkHostIsSigned, readSignature, type Signature } from '../signing/signature.ts'
import type { AuditLog } from './audit/audit-log.ts'
import type { AuthMode } from './auth-mode.ts'
import { Authenticator } from './authenticator.ts'
import { type AccessDecision, checkPermission } from './authorizer.ts'
import { type AccessRequest, accessDenied, type Caller, callerArn } from './caller.ts'
import { type AccessDeps, IdentityDirectory } from './directory.ts'
import type { Part, Permission } from './permission.ts'
import { DEFAULT_ACCOUNT } from './records.ts'
import { SessionTokens } from './session-tokens.ts'

/** `permissive` verifies the keys that it knows and serves all others as `open` does. */

export type AccessOptions = { mode: AuthMode; region: string; credentialsFile?: string }

/** Authenticates and authorizes requests, and reports the results to the audit log. */
export class AccessControl {
  readonly mode: AuthMode
  readonly directory: IdentityDirectory
  readonly tokens: SessionTokens
  readonly audit: AuditLog
  readonly #deps: AccessDeps
  readonly #options: AccessOptions
  readonly #authenticator: Authenticator

  constructor(deps: AccessDeps, options: AccessOptions, audit: AuditLog) {
    this.mode = options.mode
    this.directory = new IdentityDirectory(deps)
    this.tokens = new SessionTokens(deps.metadata)
    this.audit = audit
    this.#deps = deps
    this.#options = options
    this.#authenticator = new Authenticator(this.directory, this.tokens, options.region)
  }

  /** Errors: FatalError, MetadataUnavailable. */
  async start(): Promise<void> {
    if (this.mode === 'open') return
    const changed = () => this.#authenticator.clearCache()
    await this.directory.start(this.#options.credentialsFile, changed)
    await this.tokens.start(changed)
  }

  stop(): void {
    this.directory.stop()
    this.tokens.stop()
  }

  /** `signingName` is the service that the request must be signed for. Errors: DynamoDB's authentication errors. */
  authenticate(request: AccessRequest, signingName: string): Caller {
    let signature: Signature | undefined
    try {
      signature = readSignature(request.headers, request.url)
      if (this.mode === 'required' || (this.mode === 'permissive' && this.#authenticator.recognizes(signature)))
        return this.#authenticator.verify(request, signature, signingName, this.#deps.clock)
      checkHostIsSigned(signature)
      return this.unverified(request, signature.scope.accessKeyId)
    } catch (error) {
      if (error instanceof DynamoError)
        this.audit.unauthenticated(this.unverified(request, signature?.scope.accessKeyId), error.code)
      throw error
    }
  }

  /** Works like `authenticate` for a login at the NATS port, whose user is the ID of a long-term key. */
  authenticatePassword(request: AccessRequest, user: string | undefined, password = ''): Caller {
    const isVerified =
      this.mode === 'required' || (this.mode === 'permissive' && this.#authenticator.hasKey(user ?? ''))
    try {
      if (!isVerified) return this.unverified(request, user)
      return this.#authenticator.verifyPassword(request, user ?? '', password, this.#deps.clock.now())
    } catch (error) {
      if (error instanceof DynamoError) this.audit.unauthenticated(this.unverified(request, user), error.code)
      throw error
    }
  }

  /** Returns a caller without a credential. If authentication is required, such a caller has no permissions. */
  unverified(request: AccessRequest, accessKeyId?: string): Caller {
    const time = this.#deps.clock.now()
    const { region } = this.#options
    return { request, time, region, accessKeyId, credential: undefined, account: DEFAULT_ACCOUNT, isActing: false }
  }

  /**
   * Returns the errors of the parts that are refused, if there are any.
   * Errors: AccessDeniedException for the first other permission that the caller lacks.
   */
  authorize(caller: Caller, permissions: Permission[]): Map<Part, DynamoError> | undefined {
    if (this.mode === 'required' && !caller.credential) throw accessDenied('Access is denied')
    const budget = new Budget()
    const verdicts: AccessDecision[] = []
    let refusals: Map<Part, DynamoError> | undefined
    for (const permission of permissions) {
      const verdict = this.mode === 'open' ? { permission } : checkPermission(caller, permission, budget)
      if (verdict.denial === undefined) verdicts.push(verdict)
      else if (permission.part === undefined) throw this.refuse(caller, verdict)
      else if (!refusals?.has(permission.part))
        refusals = (refusals ?? new Map()).set(permission.part, this.refuse(caller, verdict))
    }
    if (!refusals || verdicts.length > 0) this.audit.allowed(caller, verdicts)
    return refusals
  }

  /** Audits a denial, and returns its error. */
  refuse(caller: Caller, verdict: AccessDecision): DynamoError {
    this.audit.denied(caller, verdict)
    const { action, resource, rule } = verdict.permission
    const arn = resource.isPrefix ? `${resource.arn}*` : resource.arn
    const text = `User: ${callerArn(caller)} is not authorized to perform: ${action} on resource: ${arn}`
    // STS gives no reason, which would reveal whether the role exists.
    return accessDenied(rule === 'trust' ? text : `${text} ${verdict.denial}`)
  }
}
