/** Key-encryption keys in the transit engine of HashiCorp Vault. */
import { once } from 'node:events'
import type { IncomingMessage, RequestOptions } from 'node:http'
import { json } from 'node:stream/consumers'
import type { Clock } from '../../../base/clock.ts'
import { readToken } from '../../../base/files/text-file.ts'
import { KeyRefused } from '../errors.ts'
import { type KeyProvider, keyNameOf, type MasterKey, PROVIDER_TIMEOUT_MS } from '../provider.ts'

export type VaultOptions = {
  url: string
  /** The mount and the name of the default key, such as `transit/tavola`. */
  key: string
  /** The file holds a Vault token or, with `role`, a JWT. It is read for each use, so it can be renewed. */
  tokenFile: string
  role?: string
  /** The mount of the Kubernetes or JWT auth method. */
  authPath: string
  namespace?: string
}

/** `errors` is undefined unless Vault itself reported a failure. A gateway's error page has another form. */
type Answer = {
  status: number
  data?: Record<string, unknown>
  auth?: Record<string, unknown>
  errors?: string[]
  summary: string
}

/** `number` counts the logins of this process, and `at` is monotonic. */
type Login = { token: string; number: number; at: number }

const FORBIDDEN = 403
const REFUSALS = [400, FORBIDDEN, 404]

/**
 * These errors of a login say that the role is gone or no longer admits Tavola. Other errors can be temporary: the
 * Kubernetes method answers "permission denied" while it cannot reach Kubernetes, and an expired JWT is soon replaced.
 */
const ROLE_REFUSALS = [
  /^invalid role name/,
  /^role ".*" could not be found/,
  /^(service account name|namespace) not authorized$/,
  /^error validating claims/,
  /invalid (subject|audience) \(\w+\) claim/,
]

/** While a key is forbidden, a token is kept this long. Only a new token has the policies that its role has gained. */
export const RELOGIN_MS = 60_000
const MAX_ATTEMPTS = 5
const MAX_REDIRECTS = 5
const MAX_FORBIDDEN_PATHS = 10_000

export class VaultKeyProvider implements KeyProvider {
  readonly kind = 'vault'
  readonly #options: VaultOptions
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #mount: string
  readonly #defaultName: string
  /** The paths that were forbidden even to a new token. */
  readonly #forbidden = new Set<string>()
  #login: Promise<Login> | undefined
  #logins = 0

  constructor(options: VaultOptions, clock: Pick<Clock, 'monotonic'>) {
    const parts = options.key.split('/')
    this.#options = options
    this.#clock = clock
    this.#defaultName = parts.pop()!
    this.#mount = parts.join('/') || 'transit'
  }

  async describe(keyId = this.#defaultName): Promise<MasterKey> {
    const name = keyNameOf(keyId)
    return { provider: this.kind, name, version: await this.#call('keys', name, 'latest_version') }
  }

  wrap(name: string, secret: Buffer, tableId: string): Promise<string> {
    const request = { plaintext: secret.toString('base64'), associated_data: btoa(tableId) }
    return this.#call('encrypt', name, 'ciphertext', request)
  }

  async unwrap(name: string, ciphertext: string, tableId: string): Promise<Buffer> {
    const request = { ciphertext, associated_data: btoa(tableId) }
    return Buffer.from(await this.#call('decrypt', name, 'plaintext', request), 'base64')
  }

  /** Returns one member of the answer's data. */
  async #call(action: string, name: string, member: string, request?: object): Promise<string> {
    const path = `${this.#mount}/${action}/${keyNameOf(name)}`
    const send = this.#options.role === undefined ? this.#sendWithToken : this.#sendWithRole
    const { status, data, errors, summary } = await send.call(this, path, request)
    if (status === 200 && data?.[member] != null) return String(data[member])
    throw errors && REFUSALS.includes(status) ? new KeyRefused(summary) : new Error(summary)
  }

  async #sendWithToken(path: string, request: object | undefined): Promise<Answer> {
    const token = await readToken(this.#options.tokenFile)
    const answer = await this.#send(path, request, token)
    const latest = isForbidden(answer) ? await readToken(this.#options.tokenFile) : token
    return latest === token ? answer : this.#send(path, request, latest)
  }

  /** Vault answers an expired token like a missing permission, so only the refusal of a new token is conclusive. */
  async #sendWithRole(path: string, request: object | undefined): Promise<Answer> {
    const earlierLogins = this.#logins
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const shared = this.#login ?? this.#startLogin()
      const { token, number, at } = await shared
      const answer = await this.#send(path, request, token)
      if (!isForbidden(answer)) {
        if (answer.status === 200) this.#forbidden.delete(path)
        return answer
      }
      // Another call has replaced the token meanwhile, and may have revoked it.
      if (shared !== this.#login) continue
      const isKnown = this.#forbidden.has(path) && this.#clock.monotonic() - at < RELOGIN_MS
      if (number > earlierLogins || isKnown) {
        if (this.#forbidden.size >= MAX_FORBIDDEN_PATHS) this.#forbidden.clear()
        this.#forbidden.add(path)
        return answer
      }
      this.#startLogin(token)
    }
    throw new Error(`the Vault token was replaced during each of ${MAX_ATTEMPTS} attempts`)
  }

  /** Starts the login that all calls share. A failed one is not kept. */
  #startLogin(replacedToken?: string): Promise<Login> {
    this.#login = this.#logIn(replacedToken)
    this.#login.catch(() => (this.#login = undefined))
    return this.#login
  }

  async #logIn(replacedToken: string | undefined): Promise<Login> {
    const { role, authPath } = this.#options
    // Vault would otherwise store the old token until it expires, by default for 32 days.
    // The call fails if the token has expired already, and must not prevent the new login.
    if (replacedToken) await this.#send('auth/token/revoke-self', {}, replacedToken).catch(() => {})
    const jwt = await readToken(this.#options.tokenFile)
    const { status, auth, errors = [], summary } = await this.#send(`auth/${authPath}/login`, { role, jwt })
    if (status === 200 && typeof auth?.client_token === 'string')
      return { token: auth.client_token, number: ++this.#logins, at: this.#clock.monotonic() }
    const isRefused = errors.some(error => ROLE_REFUSALS.some(pattern => pattern.test(error)))
    throw isRefused ? new KeyRefused(summary) : new Error(summary)
  }

  async #send(path: string, request: object | undefined, token?: string): Promise<Answer> {
    const { url, namespace } = this.#options
    const headers = { ...(token && { 'X-Vault-Token': token }), ...(namespace && { 'X-Vault-Namespace': namespace }) }
    const signal = AbortSignal.timeout(PROVIDER_TIMEOUT_MS)
    const address = new URL(`${url.replace(/\/$/, '')}/v1/${path}`)
    const response = await exchange(address, { method: request ? 'POST' : 'GET', headers, signal }, request)
    const { statusCode: status = 0, statusMessage: statusText } = response
    // An answer that is not JSON is reported with its status.
    const { data, auth, errors } = ((await json(response).catch(() => undefined)) ?? {}) as Partial<Answer>
    if (!Array.isArray(errors) || errors.some(error => typeof error !== 'string'))
      return { status, data, auth, summary: `the answer to ${path} has the status ${status} and is not from Vault` }
    const reason = errors.join('; ').replace(/\s+/g, ' ').trim() || statusText
    return { status, errors, summary: `Vault answered ${path} with ${status}: ${reason}` }
  }
}

/**
 * Sends a request with the agent of the process, because `fetch` has other rules for proxies (base/network/proxy.ts). It follows
 * the redirect of a standby server to the active one, unless that would send the token without TLS.
 */
async function exchange(url: URL, options: RequestOptions, body?: object, redirects = 0): Promise<IncomingMessage> {
  const isSecure = url.protocol === 'https:'
  const request = process.getBuiltinModule(isSecure ? 'node:https' : 'node:http').request(url, options)
  const [response] = (await once(request.end(body && JSON.stringify(body)), 'response')) as [IncomingMessage]
  request.on('error', error => response.destroy(error))
  const { location } = response.headers
  if (!location || ![301, 302, 307, 308].includes(response.statusCode!) || redirects === MAX_REDIRECTS) return response
  response.destroy()
  const next = new URL(location, url)
  if (isSecure && next.protocol !== 'https:')
    throw new Error(`Vault redirects to ${next.origin}, which has no TLS; give its api_addr an https:// address`)
  return exchange(next, options, body, redirects + 1)
}

function isForbidden({ status, errors }: Answer): boolean {
  return status === FORBIDDEN && errors !== undefined
}
