/** Signs requests for Tavola's own clients, such as the operator. */
import { hash } from 'node:crypto'
import { canonicalHash } from './canonical-request.ts'
import { SecretKey } from './secret-key.ts'
import { ALGORITHM, basicDate, parseScope } from './signature.ts'

export type Credentials = { accessKeyId: string; secretAccessKey: string; sessionToken?: string }

/** `url` is absolute. */
export type OutgoingRequest = { method: string; url: string; headers?: Record<string, string>; body?: Buffer | string }

export type SigningOptions = { credentials: Credentials; region: string; service: string; now: number }

/** A key is kept as long as its credentials, because deriving a signing key costs more than the rest of a signature. */
const keys = new WeakMap<Credentials, { secret: string; key: SecretKey }>()

/** Returns all headers to send, with names in lower case. Every given header is signed. */
export function signRequest(request: OutgoingRequest, options: SigningOptions): Record<string, string> {
  const { method, body = '' } = request
  const { credentials, region, service, now } = options
  const { host, pathname, search } = new URL(request.url)
  const date = basicDate(now)
  const headers: Record<string, string> = { host, 'x-amz-date': date }
  for (const [name, value] of Object.entries(request.headers ?? {})) headers[name.toLowerCase()] = value
  if (credentials.sessionToken) headers['x-amz-security-token'] = credentials.sessionToken

  const credential = `${credentials.accessKeyId}/${date.slice(0, 8)}/${region}/${service}/aws4_request`
  const scope = parseScope(credential, Object.keys(headers).sort().join(';'))
  const digest = canonicalHash({ method, url: pathname + search, headers, body }, scope, hash('sha256', body))
  const signature = keyOf(credentials).sign(scope, date, digest)
  const parameters = `Credential=${credential}, SignedHeaders=${scope.signedHeaderList}, Signature=${signature}`
  return { ...headers, authorization: `${ALGORITHM} ${parameters}` }
}

function keyOf(credentials: Credentials): SecretKey {
  const secret = credentials.secretAccessKey
  if (keys.get(credentials)?.secret !== secret) keys.set(credentials, { secret, key: new SecretKey(secret) })
  return keys.get(credentials)!.key
}
