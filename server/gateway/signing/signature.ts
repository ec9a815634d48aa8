/**
 * Parses Signature Version 4 from the Authorization header or the query string. Malformed signatures get DynamoDB's
 * errors in DynamoDB's order. Verification is in verify.ts.
 */
import { hash } from 'node:crypto'
import { BoundedCache } from '../../base/collections/bounded-cache.ts'
import { type DynamoError, service } from '../../data/model/errors.ts'

/** The part of a signature that a client repeats in every request of a day. */
export type Scope = {
  accessKeyId: string
  /** The day as `yyyymmdd`. */
  day: string
  region: string
  service: string
  terminator: string
  /** The names are in lower case and in the order in which they were sent. */
  signedHeaders: string[]
  /** The same names, joined by semicolons. */
  signedHeaderList: string
}

export type Signature = {
  form: 'header' | 'query'
  scope: Scope
  /** The time of signing as `yyyymmddThhmmssZ`. */
  date: string
  signature: string
  securityToken: string | undefined
  /** The lifetime of a presigned URL in seconds, as sent. */
  expires: string | undefined
}

/** Header names are in lower case, as Node provides them. */
export type Headers = { [name: string]: string | string[] | undefined }

export const ALGORITHM = 'AWS4-HMAC-SHA256'
export const SIGNATURE_LENGTH = 64

const BASIC_DATE = /^\d{8}T\d{6}Z$/
const HEADER_PARAMETERS = ['Credential', 'Signature', 'SignedHeaders']
const QUERY_PARAMETERS = ['Algorithm', ...HEADER_PARAMETERS, 'Date'].map(name => `X-Amz-${name}`)

/** The header as SDKs write it, up to the signature. It admits blanks in made-up key IDs, which open servers accept. */
const SDK_PREFIX = /^AWS4-HMAC-SHA256 Credential=([^,]+), ?SignedHeaders=([^, ]+), ?Signature=$/
const scopesByPrefix = new BoundedCache<Scope>(1024)

/** Checks only the form of a signature, as a server without authentication does. `url` includes the query string. */
export function parseSignature(headers: Headers, url: string): Signature {
  const signature = readSignature(headers, url)
  checkHostIsSigned(signature)
  return signature
}

/** Errors: MissingAuthenticationTokenException, IncompleteSignatureException, InvalidSignatureException. */
export function readSignature(headers: Headers, url: string): Signature {
  const authorization = firstValue(headers.authorization)
  const query = presignedQuery(url)
  if (query === undefined)
    return fromSdkHeader(authorization ?? '', headers) ?? fromHeader(authorization ?? '', headers)
  if (authorization === undefined) return fromQuery(query)
  // DynamoDB gives no message for a request that is signed in both ways.
  throw invalidSignature('')
}

export function checkHostIsSigned({ scope }: Signature): void {
  if (!scope.signedHeaders.includes('host'))
    throw invalidSignature("'Host' must be a 'SignedHeader' in the AWS Authorization.")
}

function presignedQuery(url: string): URLSearchParams | undefined {
  const start = url.indexOf('?')
  if (start < 0) return undefined
  const query = new URLSearchParams(url.slice(start))
  return query.has('X-Amz-Algorithm') ? query : undefined
}

/** This is the fast path. It returns undefined if the header needs the general parser. */
function fromSdkHeader(authorization: string, headers: Headers): Signature | undefined {
  if (!headers['x-amz-date']) return undefined
  const prefix = authorization.slice(0, -SIGNATURE_LENGTH)
  let scope = scopesByPrefix.get(prefix)
  if (scope === undefined) {
    const match = SDK_PREFIX.exec(prefix)
    if (!match) return undefined
    scope = scopesByPrefix.put(prefix, parseScope(match[1]!, match[2]!))
  }
  return headerSignature(scope, authorization.slice(-SIGNATURE_LENGTH), headers)
}

function fromHeader(authorization: string, headers: Headers): Signature {
  const isBearer = authorization.startsWith('Bearer ')
  const [algorithm = '', ...pairs] = authorization.split(/[ \t,]+/)
  if (!isBearer && !algorithm.startsWith('AWS4-')) {
    if (/^aws4-/i.test(algorithm)) throw incompleteSignature(`Algorithm must start with 'AWS4-'; got '${algorithm}'`)
    throw service('MissingAuthenticationTokenException', 'Request is missing Authentication Token')
  }
  const parameters = new Map(pairs.filter(pair => pair !== '').map(pair => splitPair(pair, authorization)))
  const missing = HEADER_PARAMETERS.filter(name => !parameters.get(name)).map(name => `'${name}' parameter`)
  if (!headers['x-amz-date'] && !headers.date) missing.push("existence of either a 'X-Amz-Date' or a 'Date' header")
  if (missing.length > 0) {
    const text = missing.map(what => `Authorization header requires ${what}. `).join('')
    throw incompleteSignature(
      `${text}(Hashed with SHA-256 and encoded with Base64) Authorization=${digest(authorization)}`,
    )
  }
  if (isBearer) throw service('MissingAuthenticationTokenException', 'Missing Authentication Token')
  checkAlgorithm(algorithm)
  const scope = parseScope(parameters.get('Credential')!, parameters.get('SignedHeaders')!)
  return headerSignature(scope, parameters.get('Signature')!, headers)
}

function splitPair(pair: string, authorization: string): [name: string, value: string] {
  const equals = pair.indexOf('=')
  if (equals > 0) return [pair.slice(0, equals), pair.slice(equals + 1)]
  throw incompleteSignature(
    `Invalid key=value pair (missing ${equals < 0 ? 'equal-sign' : 'key'}) in Authorization header ` +
      `(hashed with SHA-256 and encoded with Base64): '${digest(authorization)}'.`,
  )
}

/** Errors quote a hash of the header, because a malformed header may contain a secret. */
function digest(authorization: string): string {
  return hash('sha256', Buffer.from(authorization.trim(), 'latin1'), 'base64')
}

function headerSignature(scope: Scope, signature: string, headers: Headers): Signature {
  const date = checkedDate(firstValue(headers['x-amz-date']) || fromHttpDate(firstValue(headers.date)!))
  const securityToken = firstValue(headers['x-amz-security-token']) || undefined
  return { form: 'header', scope, date, signature, securityToken, expires: undefined }
}

function fromQuery(query: URLSearchParams): Signature {
  const missing = QUERY_PARAMETERS.filter(name => !query.get(name))
  if (missing.length > 0) {
    const texts = missing.map(name => `AWS query-string parameters must include '${name}'. `)
    throw incompleteSignature(`${texts.join('')}Re-examine the query-string parameters.`)
  }
  checkAlgorithm(query.get('X-Amz-Algorithm')!)
  return {
    form: 'query',
    scope: parseScope(query.get('X-Amz-Credential')!, query.get('X-Amz-SignedHeaders')!),
    date: checkedDate(query.get('X-Amz-Date')!),
    signature: query.get('X-Amz-Signature')!,
    securityToken: query.get('X-Amz-Security-Token') || undefined,
    expires: query.get('X-Amz-Expires') ?? undefined,
  }
}

function checkAlgorithm(algorithm: string): void {
  if (algorithm !== ALGORITHM) throw incompleteSignature(`Unsupported AWS 'algorithm': '${algorithm}'. `)
}

export function parseScope(credential: string, headerList: string): Scope {
  const parts = credential.split('/')
  if (parts.length !== 5) {
    throw incompleteSignature(
      `Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/term, got '${credential}'`,
    )
  }
  const [accessKeyId, day, region, service, terminator] = parts as [string, string, string, string, string]
  // Repeated names would let a small request expand into a huge canonical request.
  const signedHeaders = [...new Set(headerList.toLowerCase().split(';'))]
  return { accessKeyId, day, region, service, terminator, signedHeaders, signedHeaderList: signedHeaders.join(';') }
}

function fromHttpDate(date: string): string {
  const time = Date.parse(date)
  return Number.isNaN(time) ? date : basicDate(time)
}

function checkedDate(date: string): string {
  if (!BASIC_DATE.test(date)) throw invalidDate(date)
  return date
}

/** Formats epoch milliseconds as `yyyymmddThhmmssZ`. */
export function basicDate(time: number): string {
  return new Date(time).toISOString().replaceAll(/[-:]|\.\d{3}/g, '')
}

export function firstValue(header: string | string[] | undefined): string | undefined {
  return Array.isArray(header) ? header[0] : header
}

export function invalidDate(date: string): DynamoError {
  return incompleteSignature(
    `Date must be in ISO-8601 'basic format'. Got '${date}'. See http://en.wikipedia.org/wiki/ISO_8601`,
  )
}

export function incompleteSignature(message: string): DynamoError {
  return service('IncompleteSignatureException', message)
}

export function invalidSignature(message: string): DynamoError {
  return service('InvalidSignatureException', message)
}
