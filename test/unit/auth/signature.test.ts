import { createHash, createHmac, hash } from 'node:crypto'
import { SignatureV4 } from '@smithy/signature-v4'
import test from 'ava'
import { DynamoError } from '../../../server/data/model/errors.ts'
import type { SignedRequest } from '../../../server/gateway/signing/canonical-request.ts'
import { SecretKey } from '../../../server/gateway/signing/secret-key.ts'
import { signRequest } from '../../../server/gateway/signing/sign.ts'
import { type Headers, parseSignature, readSignature } from '../../../server/gateway/signing/signature.ts'
import { checkScope, checkSignature } from '../../../server/gateway/signing/verify.ts'
import fc from '../../helpers/fast-check.ts'

const CREDENTIAL = 'Credential=AKID/20260102/eu-west-1/dynamodb/aws4_request'
const SIGNED = 'SignedHeaders=host;x-amz-date'
const SIGNATURE = 'Signature=abcdef'
const DATE = '20260102T030405Z'

function header(...parameters: string[]): Headers {
  return { authorization: `AWS4-HMAC-SHA256 ${parameters.join(', ')}`, 'x-amz-date': DATE }
}

const QUERY = {
  'X-Amz-Algorithm': 'AWS4-HMAC-SHA256',
  'X-Amz-Credential': 'AKID/20260102/eu-west-1/dynamodb/aws4_request',
  'X-Amz-Date': DATE,
  'X-Amz-SignedHeaders': 'host',
  'X-Amz-Signature': 'abcdef',
}

function url(changes: Record<string, string | undefined> = {}): string {
  const entries = Object.entries({ ...QUERY, ...changes }).filter(entry => entry[1] !== undefined)
  return `/?${new URLSearchParams(entries as [string, string][])}`
}

test('the header form', t => {
  const parts = {
    form: 'header',
    scope: {
      accessKeyId: 'AKID',
      day: '20260102',
      region: 'eu-west-1',
      service: 'dynamodb',
      terminator: 'aws4_request',
      signedHeaders: ['host', 'x-amz-date'],
      signedHeaderList: 'host;x-amz-date',
    },
    date: DATE,
    signature: 'abcdef',
    securityToken: 'token',
    expires: undefined,
  } as const
  const headers = { ...header(CREDENTIAL, SIGNED, SIGNATURE), 'x-amz-security-token': 'token' }
  t.deepEqual(parseSignature(headers, '/'), parts)
  const tight = { ...headers, authorization: `AWS4-HMAC-SHA256 ${SIGNATURE},${CREDENTIAL},${SIGNED}` }
  t.deepEqual(parseSignature(tight, '/?x=1'), parts)
  const blanks = { ...headers, authorization: `AWS4-HMAC-SHA256\t${SIGNATURE} ${CREDENTIAL}  ${SIGNED},` }
  t.deepEqual(parseSignature(blanks, '/'), parts)
})

test('a made-up key ID may contain blanks', t => {
  const headers = header('Credential=my key/b/c/d/e', SIGNED, `Signature=${'0'.repeat(64)}`)
  t.is(parseSignature(headers, '/').scope.accessKeyId, 'my key')
})

test('the query form', t => {
  t.deepEqual(parseSignature({}, url({ 'X-Amz-Expires': '60', 'X-Amz-Security-Token': 'token' })), {
    form: 'query',
    scope: {
      accessKeyId: 'AKID',
      day: '20260102',
      region: 'eu-west-1',
      service: 'dynamodb',
      terminator: 'aws4_request',
      signedHeaders: ['host'],
      signedHeaderList: 'host',
    },
    date: DATE,
    signature: 'abcdef',
    securityToken: 'token',
    expires: '60',
  })
})

test('the Date header may stand in for X-Amz-Date, in either form', t => {
  const { authorization } = header(CREDENTIAL, SIGNED, SIGNATURE)
  for (const date of [DATE, 'Fri, 02 Jan 2026 03:04:05 GMT'])
    t.is(parseSignature({ authorization, date }, '/').date, DATE)
})

test('parsing accepts any scope', t => {
  const credential = 'Credential=a/b/c/d/e'
  t.is(parseSignature(header(credential, SIGNED, SIGNATURE), '/').scope.region, 'c')
})

const MISSING = ['MissingAuthenticationTokenException', 'Request is missing Authentication Token'] as const
const REQUIRES = 'Authorization header requires'
const ALL_MISSING =
  `${REQUIRES} 'Credential' parameter. ${REQUIRES} 'Signature' parameter. ${REQUIRES} 'SignedHeaders' parameter. ` +
  `${REQUIRES} existence of either a 'X-Amz-Date' or a 'Date' header. `
const INCLUDE = 'AWS query-string parameters must include'

const hashed = (text: string) =>
  `(Hashed with SHA-256 and encoded with Base64) Authorization=${hash('sha256', text, 'base64')}`

const REFUSED: [name: string, headers: Headers, url: string, code: string, message: string][] = [
  [
    'a lower-case algorithm',
    { authorization: 'aws4-x' },
    '/',
    'IncompleteSignatureException',
    "Algorithm must start with 'AWS4-'; got 'aws4-x'",
  ],
  [
    'a bearer token',
    { authorization: 'Bearer secret' },
    '/',
    'IncompleteSignatureException',
    'Invalid key=value pair (missing equal-sign) in Authorization header ' +
      `(hashed with SHA-256 and encoded with Base64): '${hash('sha256', 'Bearer secret', 'base64')}'.`,
  ],
  ['nothing', {}, '/', ...MISSING],
  ['another scheme', { authorization: 'Basic abc' }, '/', ...MISSING],
  ['both forms', header(CREDENTIAL, SIGNED, SIGNATURE), url(), 'InvalidSignatureException', ''],
  [
    'a header with nothing in it',
    { authorization: 'AWS4-HMAC-SHA256' },
    '/',
    'IncompleteSignatureException',
    `${ALL_MISSING}${hashed('AWS4-HMAC-SHA256')}`,
  ],
  [
    'a header with two parameters missing',
    header(SIGNED),
    '/',
    'IncompleteSignatureException',
    `${REQUIRES} 'Credential' parameter. ${REQUIRES} 'Signature' parameter. ${hashed(`AWS4-HMAC-SHA256 ${SIGNED}`)}`,
  ],
  [
    'no date',
    { authorization: `AWS4-HMAC-SHA256 ${CREDENTIAL}, ${SIGNED}, ${SIGNATURE}` },
    '/',
    'IncompleteSignatureException',
    `${REQUIRES} existence of either a 'X-Amz-Date' or a 'Date' header. ${hashed(`AWS4-HMAC-SHA256 ${CREDENTIAL}, ${SIGNED}, ${SIGNATURE}`)}`,
  ],
  [
    'a query with nothing in it',
    {},
    '/?X-Amz-Algorithm=',
    'IncompleteSignatureException',
    `${INCLUDE} 'X-Amz-Algorithm'. ${INCLUDE} 'X-Amz-Credential'. ${INCLUDE} 'X-Amz-Signature'. ` +
      `${INCLUDE} 'X-Amz-SignedHeaders'. ${INCLUDE} 'X-Amz-Date'. Re-examine the query-string parameters.`,
  ],
  [
    'a query without a signature',
    {},
    url({ 'X-Amz-Signature': undefined }),
    'IncompleteSignatureException',
    `${INCLUDE} 'X-Amz-Signature'. Re-examine the query-string parameters.`,
  ],
  [
    'a date in another form',
    { ...header(CREDENTIAL, SIGNED, SIGNATURE), 'x-amz-date': '2026-01-02' },
    '/',
    'IncompleteSignatureException',
    "Date must be in ISO-8601 'basic format'. Got '2026-01-02'. See http://en.wikipedia.org/wiki/ISO_8601",
  ],
  [
    'an unsigned host',
    header(CREDENTIAL, 'SignedHeaders=x-amz-date', SIGNATURE),
    '/',
    'InvalidSignatureException',
    "'Host' must be a 'SignedHeader' in the AWS Authorization.",
  ],
  [
    'another algorithm',
    { ...header(), authorization: `AWS4-HMAC-MD5 ${CREDENTIAL}, ${SIGNED}, ${SIGNATURE}` },
    '/',
    'IncompleteSignatureException',
    "Unsupported AWS 'algorithm': 'AWS4-HMAC-MD5'. ",
  ],
  [
    'a credential of four parts',
    header('Credential=AKID/20260102/eu-west-1/dynamodb', SIGNED, SIGNATURE),
    '/',
    'IncompleteSignatureException',
    "Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/term, got 'AKID/20260102/eu-west-1/dynamodb'",
  ],
  [
    'the algorithm is checked before the credential, the date and the host',
    {},
    url({ 'X-Amz-Date': 'x', 'X-Amz-SignedHeaders': 'x', 'X-Amz-Algorithm': 'x', 'X-Amz-Credential': 'x' }),
    'IncompleteSignatureException',
    "Unsupported AWS 'algorithm': 'x'. ",
  ],
]

for (const [name, headers, target, code, message] of REFUSED)
  test(`refused: ${name}`, t => {
    const error = t.throws(() => parseSignature(headers, target), { instanceOf: DynamoError })
    t.is(error.type, `com.amazon.coral.service#${code}`)
    t.is(error.message, message)
    t.is(error.status, 400)
  })

/** AWS's published Signature Version 4 test suite uses this key and time. */
const credentials = { accessKeyId: 'AKIDEXAMPLE', secretAccessKey: 'wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY' }
const NOW = Date.parse('2015-08-30T12:36:00Z')
const SIGNING = { credentials, region: 'us-east-1', service: 'service', now: NOW }
const key = new SecretKey(credentials.secretAccessKey)

/** Returns `ok` or the error's message. */
function verify(request: SignedRequest, now = NOW): string {
  try {
    const signature = readSignature(request.headers, request.url)
    checkScope(signature, 'us-east-1', 'service', now)
    checkSignature(request, signature, key)
    return 'ok'
  } catch (error) {
    return (error as Error).message
  }
}

const VANILLA = '5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31'
const VECTORS: [name: string, url: string, signature: string, headers?: Headers][] = [
  ['get-vanilla', '/', VANILLA],
  ['get-relative-relative', '/example1/example2/../..', VANILLA],
  ['get-slash', '//', VANILLA],
  ['get-slash-dot-slash', '/./', VANILLA],
  ['get-slashes', '//example//', '9a624bd73a37c9a373b5312afbebe7a714a789de108f0bdfe846570885f57e84'],
  ['get-space', '/example space/', '652487583200325589f1fba4c7e578f72c47cb61beeca81406b39ddec1366741'],
  ['get-utf8', '/\xe1\x88\xb4', '8318018e0b0f223aa2bbf98705b62bb787dc9c0e678f255a891fd03141be5d85'],
  ['get-vanilla-utf8-query', '/?%E1%88%B4=bar', '2cdec8eed098649ff3a119c94853b13c643bcf08f8b0a1d91e12c9027818dd04'],
  [
    'get-vanilla-query-order-key-case',
    '/?Param2=value2&Param1=value1',
    'b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500',
  ],
  [
    'get-header-key-duplicate',
    '/',
    'c9d5ea9f3f72853aea855b47ea873832890dbdd183b4468f858259531a5138ea',
    { 'my-header1': ['value2', 'value2', 'value1'] },
  ],
  [
    'get-header-value-trim',
    '/',
    'acc3ed3afb60bb290fc8d2dd0098b9911fcaa05412b367055dee359757a9c736',
    { 'my-header1': ' value1', 'my-header2': ' "a   b   c"' },
  ],
  ['post-vanilla', '/', '5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b'],
  ['post-vanilla-query', '/?Param1=value1', '28038455d6de14eafc1f9222cf5aa6f1a96197d7deb8263271d420d138af7f11'],
]

for (const [name, url, signature, more] of VECTORS)
  test(`AWS's vector ${name} is verified`, t => {
    const headers = { host: 'example.amazonaws.com', ...more, 'x-amz-date': '20150830T123600Z' }
    const { authorization } = header(
      'Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request',
      `SignedHeaders=${Object.keys(headers).join(';')}`,
      `Signature=${signature}`,
    )
    const method = name.split('-')[0]!.toUpperCase()
    t.is(verify({ method, url, headers: { ...headers, authorization }, body: '' }), 'ok')
  })

function signed(options: Partial<typeof SIGNING> = {}): SignedRequest {
  const request = { method: 'POST', url: 'http://localhost/', headers: { 'x-amz-target': 'a,b' }, body: '{}' }
  return { ...request, url: '/', headers: signRequest(request, { ...SIGNING, ...options }) }
}

test('a change to any signed part is detected', t => {
  const request = signed()
  t.is(verify(request), 'ok')
  const headers = [
    { host: 'other' },
    { 'x-amz-target': undefined },
    { 'x-amz-date': '20150830T123601Z' },
    { authorization: `${request.headers.authorization}0` },
  ]
  const changes = [
    { method: 'PUT' },
    { url: '/a' },
    { url: '/?a' },
    { body: '{ }' },
    ...headers.map(change => ({ headers: { ...request.headers, ...change } })),
  ]
  for (const change of changes) t.regex(verify({ ...request, ...change }), /^The request signature we calculated/)
})

test('repeated headers are joined without the blank that Node adds', t => {
  const request = signed()
  const rawHeaders = ['Host', 'localhost', 'X-Amz-Date', '20150830T123600Z', 'X-Amz-Target', 'a', 'x-amz-target', 'b']
  t.is(verify({ ...request, headers: { ...request.headers, 'x-amz-target': 'a, b' }, rawHeaders }), 'ok')
})

test('clocks may differ by exactly 15 minutes', t => {
  t.is(verify(signed(), NOW + 900_999), 'ok')
  t.is(verify(signed(), NOW - 900_000), 'ok')
  t.is(
    verify(signed(), NOW + 901_000),
    'Signature expired: 20150830T123600Z is now earlier than 20150830T123601Z (20150830T125101Z - 15 min.)',
  )
  t.is(
    verify(signed(), NOW - 901_000),
    'Signature not yet current: 20150830T123600Z is still later than 20150830T123559Z (20150830T122059Z + 15 min.)',
  )
})

test('scope errors are reported together and after the clock', t => {
  t.is(
    verify(signed({ region: 'x', service: 'y' })),
    "Credential should be scoped to a valid region. Credential should be scoped to correct service: 'service'. ",
  )
  const dated = (date: string) => verify({ ...signed(), headers: { ...signed().headers, 'x-amz-date': date } })
  t.regex(verify(signed({ region: 'x', now: 0 })), /^Signature expired/)
  t.regex(dated('20150829T123600Z'), /^Signature expired/)
  const nextDay = { ...signed(), headers: { ...signed().headers, 'x-amz-date': '20150831T123600Z' } }
  t.regex(verify(nextDay, NOW + 86_400_000), /^Date in Credential scope does not match/)
  t.regex(dated('20150830T996000Z'), /^Date must be in ISO-8601/)
})

class Sha256 {
  readonly #hash
  constructor(secret?: unknown) {
    this.#hash = secret ? createHmac('sha256', secret as Buffer) : createHash('sha256')
  }
  update(data: unknown): void {
    this.#hash.update(data as Buffer)
  }
  async digest(): Promise<Uint8Array> {
    return this.#hash.digest()
  }
}

test("the SDK's signatures and presigned URLs are verified on any day", async t => {
  const signer = new SignatureV4({ ...SIGNING, sha256: Sha256 })
  const text = fc.string({ unit: 'grapheme' })
  const inputs = fc.record({ segment: text, name: text, body: text, value: fc.string(), day: fc.nat(20) })
  const property = fc.asyncProperty(inputs, async ({ segment, name, body, value, day }) => {
    const now = NOW + day * 86_400_000
    const path = `/a${encodeURIComponent(segment)}`
    const request = {
      method: 'POST',
      protocol: 'http:',
      hostname: 'h',
      path,
      query: { [`q${name}`]: value, q: name },
      headers: { host: 'h', custom: value },
      body,
    }
    const received = ({ query, headers }: { query?: object; headers: Headers }) => ({
      method: 'POST',
      url: `${path}?${new URLSearchParams({ ...query })}`,
      headers,
      body,
    })
    t.is(verify(received(await signer.sign(request, { signingDate: new Date(now) })), now), 'ok')
    const presigned = received(await signer.presign(request, { signingDate: new Date(now), expiresIn: 3600 }))
    t.is(verify(presigned, now + 3_600_000), 'ok')
    t.regex(verify(presigned, now + 3_601_000), /^Signature expired/)
  })
  await fc.assert(property, { seed: 4, numRuns: 100 })
})
