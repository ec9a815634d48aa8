/** The key providers must tell a refusal, which stops tables at once, from an outage, which does not. */
import test, { type ExecutionContext } from 'ava'
import { DataKey } from '../../server/ports/encryption/data-key.ts'
import { KeyRefused, KeyUnavailable } from '../../server/ports/encryption/errors.ts'
import { KmsKeyProvider } from '../../server/ports/encryption/providers/kms.ts'
import { RELOGIN_MS, VaultKeyProvider, type VaultOptions } from '../../server/ports/encryption/providers/vault.ts'
import { KeyWrapper } from '../../server/ports/encryption/wrapping.ts'
import { writeKeys } from './helpers.ts'
import { type Answer, mock, mockVault, SEALED, seal, unseal } from './key-services.ts'

const GATEWAY_ANSWERS: Answer[] = [
  [404, '404 page not found'],
  [404, ''],
  [404, { code: 'NotFound', message: 'no route' }],
  [404, { errors: [{ title: 'no route' }] }],
  [403, '<html>Forbidden</html>'],
  [403, { code: 'AccessDenied' }],
  [400, 'Client sent an HTTP request to an HTTPS server.'],
  [200, '<html>Maintenance</html>'],
  [200, {}],
  [200, null],
]

function outcomeOf(call: Promise<unknown>): Promise<string> {
  const kindOf = (error: Error) => (error instanceof KeyUnavailable ? 'outage' : String(error))
  return call.then(
    () => 'ok',
    error => (error instanceof KeyRefused ? 'refusal' : kindOf(error)),
  )
}

/** Checks that a provider keeps earlier keys and refuses an unknown key. Returns a function that unwraps again. */
async function checkProvider(t: ExecutionContext, wrapper: KeyWrapper): Promise<() => Promise<string>> {
  const earlier = new DataKey()
  const wrapped = await wrapper.addKey('table', await wrapper.describe(undefined), [earlier])
  t.deepEqual(
    (await wrapper.unwrap('table', wrapped)).map(({ id }) => id),
    [wrapped.keyId, earlier.id],
  )
  t.is(await outcomeOf(wrapper.describe('alias/unknown')), 'refusal')
  return () => outcomeOf(wrapper.unwrap('table', wrapped))
}

async function vault(t: ExecutionContext) {
  const { state, options } = await mockVault(t)
  const clock = { time: 0, monotonic: () => clock.time }
  const connect = (more?: Partial<VaultOptions>) =>
    new KeyWrapper([new VaultKeyProvider({ ...options, ...more }, clock)])
  const wrapper = connect()
  const check = await checkProvider(t, wrapper)
  const checkTen = async () => [...new Set(await Promise.all(Array.from({ length: 10 }, check)))]
  return { state, options, clock, connect, wrapper, check, checkTen }
}

test('a sealed Vault and the answers of a gateway are outages', async t => {
  const { state, connect, check } = await vault(t)
  for (const answer of [SEALED, ...GATEWAY_ANSWERS]) {
    state.answer = answer
    t.is(await check(), 'outage', JSON.stringify(answer))
    t.is(await outcomeOf(connect().describe(undefined)), 'outage', JSON.stringify(answer))
  }
  state.answer = undefined
  t.is(await check(), 'ok')
  t.is(state.logins, 1)
})

test('concurrent calls share the login that replaces an expired token', async t => {
  const { state, checkTen } = await vault(t)
  state.tokens.clear()
  t.deepEqual(await checkTen(), ['ok'])
  t.is(state.logins, 2)
})

test('a role that is deleted or bound to somebody else is a refusal, and other failed logins are outages', async t => {
  const { state, check } = await vault(t)
  const logins: [status: number, error: string, outcome: string][] = [
    [400, 'invalid role name "db"', 'refusal'],
    [400, 'role "db" could not be found', 'refusal'],
    [403, 'service account name not authorized', 'refusal'],
    [403, 'namespace not authorized', 'refusal'],
    [400, 'error validating token: invalid subject (sub) claim', 'refusal'],
    [400, 'error validating claims: claim "team" does not match any associated bound claim values', 'refusal'],
    [403, 'permission denied', 'outage'],
    [400, 'error validating token: invalid expiration time (exp) claim: token is expired', 'outage'],
  ]
  state.tokens.clear()
  for (const [status, error, outcome] of logins) {
    state.loginAnswer = [status, { errors: [error] }]
    t.is(await check(), outcome, error)
  }
  state.loginAnswer = undefined
  t.is(await check(), 'ok')
})

test('a forbidden key causes one login a minute, and leaves one live token', async t => {
  const { state, clock, checkTen } = await vault(t)
  state.isKeyForbidden = true
  for (; clock.time < 2 * RELOGIN_MS; clock.time += RELOGIN_MS / 6) t.deepEqual(await checkTen(), ['refusal'])
  t.deepEqual([state.logins, state.tokens.size], [3, 1])
  state.isKeyForbidden = false
  t.deepEqual(await checkTen(), ['ok'])
})

test('forbidden keys do not cause refusals of other keys', async t => {
  const { state, wrapper, checkTen } = await vault(t)
  for (const round of [1, 2, 3]) {
    const [forbidden, others] = await Promise.all([outcomeOf(wrapper.describe(`forbidden-${round}`)), checkTen()])
    t.deepEqual([forbidden, others], ['refusal', ['ok']])
    state.tokens.clear()
    t.deepEqual(await checkTen(), ['ok'])
  }
})

test('without a role, the token file is read for each call', async t => {
  const { state, options, connect } = await vault(t)
  const wrapper = connect({ role: undefined })
  t.is(await outcomeOf(wrapper.describe(undefined)), 'refusal')
  await writeKeys(options.tokenFile, 'token-1')
  t.is(await outcomeOf(wrapper.describe(undefined)), 'ok')
  t.is(state.logins, 1)
})

test('KMS refuses deleted credentials and keys, and the answers of a gateway are outages', async t => {
  const Arn = 'arn:aws:kms:us-east-1:123456789012:key/1'
  let answer: Answer | undefined
  const endpoint = await mock(t, (_, { KeyId, Plaintext, CiphertextBlob, EncryptionContext }) => {
    if (answer) return answer
    if (KeyId === 'alias/main' && !EncryptionContext) return [200, { KeyMetadata: { Arn } }]
    if (KeyId !== Arn) return [400, { __type: 'NotFoundException' }]
    if (Plaintext) return [200, { CiphertextBlob: seal(Plaintext, EncryptionContext) }]
    return [200, { Plaintext: unseal(CiphertextBlob!, EncryptionContext) }]
  })
  process.env.AWS_EC2_METADATA_DISABLED = 'true'
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
  const kms = new KmsKeyProvider('alias/main', { endpoint, region: 'us-east-1', credentials })
  const check = await checkProvider(t, new KeyWrapper([kms]))
  const outages: Answer[] = [
    [500, { __type: 'KMSInternalException' }],
    [400, { __type: 'ExpiredTokenException' }],
  ]
  for (answer of [...outages, ...GATEWAY_ANSWERS]) t.is(await check(), 'outage', JSON.stringify(answer))
  for (const __type of ['UnrecognizedClientException', 'AccessDeniedException', 'DisabledException']) {
    answer = [400, { __type }]
    t.is(await check(), 'refusal', __type)
  }
})
