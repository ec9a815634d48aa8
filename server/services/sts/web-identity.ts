/** Verifies OpenID Connect tokens, such as those of Kubernetes service accounts. This module is loaded on first use. */
import { createLocalJWKSet, decodeJwt, errors, type JWTVerifyGetKey, jwtVerify } from 'jose'
import { type DynamoError, service } from '../../data/model/errors.ts'
import type { AccessDeps } from '../../gateway/access/directory.ts'
import { discover, type OidcSource } from './oidc-discovery.ts'

/** `provider` is the issuer without its scheme, as in the ARNs and condition keys of AWS. */
export type WebIdentity = { provider: string; subject: string; audience: string }

export type OidcOptions = OidcSource & { audience: string }

type Issuer = { name: string; keys: JWTVerifyGetKey }

const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'ES256', 'ES384', 'ES512']
const TOLERANCE_SECONDS = 300
const MAX_AGE_MS = 300_000
/** Tokens with unknown key IDs cannot make a server ask the issuer more often than this. */
const MIN_AGE_MS = 5000

export class WebIdentityVerifier {
  readonly #deps: Pick<AccessDeps, 'clock' | 'logger'>
  readonly #options: OidcOptions | undefined
  #issuer: Issuer | undefined
  #fetching: Promise<void> | undefined
  #fetchedAt = Number.NEGATIVE_INFINITY

  constructor(deps: Pick<AccessDeps, 'clock' | 'logger'>, options: OidcOptions | undefined) {
    this.#deps = deps
    this.#options = options
  }

  /** Errors: InvalidIdentityToken, ExpiredIdentityToken, IDPCommunicationError. */
  async verify(token: string): Promise<WebIdentity> {
    const claimed = claimedIssuer(token)
    const options = this.#options
    if (!options || claimed !== (await this.#currentIssuer(options, this.#issuer ? MAX_AGE_MS : MIN_AGE_MS)).name)
      throw invalidToken(`No OpenIDConnect provider found in your account for ${claimed}`)
    try {
      return await this.#verifyWith(this.#issuer!, options, token).catch(async error => {
        if (!(error instanceof errors.JWKSNoMatchingKey)) throw error
        return this.#verifyWith(await this.#currentIssuer(options, MIN_AGE_MS), options, token)
      })
    } catch (error) {
      throw refusalOf(error, this.#deps.clock.now())
    }
  }

  async #verifyWith({ name, keys }: Issuer, { audience }: OidcOptions, token: string): Promise<WebIdentity> {
    const { payload } = await jwtVerify(token, keys, {
      issuer: name,
      audience,
      algorithms: ALGORITHMS,
      requiredClaims: ['sub', 'iat', 'exp'],
      clockTolerance: TOLERANCE_SECONDS,
      currentDate: new Date(this.#deps.clock.now()),
    })
    return { provider: name.replace(/^https?:\/\//, ''), subject: String(payload.sub), audience }
  }

  async #currentIssuer(source: OidcSource, maxAgeMs: number): Promise<Issuer> {
    const now = this.#deps.clock.monotonic()
    if (now - this.#fetchedAt >= maxAgeMs) {
      this.#fetchedAt = now
      this.#fetching = this.#fetch(source)
    }
    await this.#fetching
    if (this.#issuer) return this.#issuer
    throw service('IDPCommunicationError', "Couldn't retrieve verification key from your identity provider")
  }

  /** If the issuer is down, the previous keys stay in use, so pods can still renew their sessions. */
  async #fetch(source: OidcSource): Promise<void> {
    try {
      const { issuer, keys } = await discover(source)
      this.#issuer = { name: issuer, keys: createLocalJWKSet(keys) }
    } catch (error) {
      const reason = (error as Error).message
      this.#deps.logger.warn({ reason }, 'Cannot fetch the keys that verify web identity tokens. Check --oidc-url.')
    }
  }
}

function claimedIssuer(token: string): string {
  const notJwt = 'The ID Token provided is not a valid JWT. (You may see this error if you sent an Access Token)'
  let issuer: unknown
  try {
    issuer = decodeJwt(token).iss
  } catch {
    throw invalidToken(notJwt)
  }
  if (typeof issuer !== 'string') throw invalidToken(notJwt)
  return issuer
}

function refusalOf(error: unknown, now: number): DynamoError {
  if (error instanceof errors.JWTExpired) {
    const times = `${Math.floor(now / 1000)} must be before the expiration date/time ${error.payload.exp}`
    return service('ExpiredIdentityToken', `Token expired: current date/time ${times}`)
  }
  if (error instanceof errors.JWTClaimValidationFailed && error.claim === 'aud')
    return invalidToken('Incorrect token audience')
  return invalidToken(
    'The web identity token provided could not be validated. ' +
      'See the AssumeRoleWithWebIdentity documentation for requirements.',
  )
}

function invalidToken(message: string): DynamoError {
  return service('InvalidIdentityToken', message)
}
