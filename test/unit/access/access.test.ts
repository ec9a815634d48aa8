import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inspect } from 'node:util'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { accountOfNamespace, derivedAccount, operatorCredentials } from '../../../server/gateway/access/accounts.ts'
import { type AuditEntry, recipientsOf } from '../../../server/gateway/access/audit/audit-log.ts'
import { BufferedSink, MAX_PENDING_ENTRIES } from '../../../server/gateway/access/audit/buffered-sink.ts'
import { RecentEntries } from '../../../server/gateway/access/audit/recent-entries.ts'
import { adminPermission } from '../../../server/gateway/access/permission.ts'
import {
  ACCOUNT_HEADER,
  DEFAULT_ACCOUNT,
  newAccessKey,
  userArn,
  userKey,
} from '../../../server/gateway/access/records.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { BANK, SHOP, startAccess } from './harness.ts'

const UNKNOWN = 'UnrecognizedClientException: The security token included in the request is invalid.'
const policy = (statement: object) =>
  JSON.stringify({ Version: '2012-10-17', Statement: { Effect: 'Allow', Action: '*', Resource: '*', ...statement } })
const trust = (Principal: object, more?: object) => policy({ Resource: undefined, Principal, ...more })

test('a rotated key works until its overlap ends, and a deleted one stops at once', async t => {
  const { user, attempt, clock, store } = await startAccess(t)
  const [old, next] = [await user(), newAccessKey()]
  t.deepEqual([attempt(old), attempt(next)], [SHOP, UNKNOWN])
  await user({ keys: [{ ...old, expiresAt: clock.now() + 1000 }, next] })
  t.deepEqual([attempt(old), attempt(next)], [SHOP, SHOP])
  await clock.advance(1000)
  t.deepEqual([attempt(old), attempt(next)], [UNKNOWN, SHOP])
  await store(userKey(SHOP, 'app'))
  t.is(attempt(next), UNKNOWN)
})

test("a server without a reliable time also accepts signatures that fit its machine's clock", async t => {
  const { user, attempt, clock, access } = await startAccess(t)
  const key = await user()
  const { authenticate } = access
  const local = { now: clock.now.bind(clock) }
  // Clients sign with the true time, while the server follows a clock that is a day ahead.
  access.authenticate = (...request) => {
    clock.now = () => local.now() + 86_400_000
    try {
      return authenticate.apply(access, request)
    } finally {
      clock.now = local.now
    }
  }
  Object.assign(clock, { local, isReliable: true })
  t.regex(attempt(key), /Signature expired/)
  Object.assign(clock, { isReliable: false })
  t.is(attempt(key), SHOP)
})

test('a token with a long-term key is refused after the signature is checked', async t => {
  const { user, attempt } = await startAccess(t)
  const key = { ...(await user()), sessionToken: 'token' }
  t.is(attempt(key), UNKNOWN)
  t.regex(attempt({ ...key, secretAccessKey: 'wrong' }), /^InvalidSignatureException/)
})

test('invalid records and invalid resource policies grant nothing', async t => {
  const { user, attempt, errors } = await startAccess(t)
  const key = await user()
  const resource = { arn: 'arn:shop', policy: '{}' }
  t.regex(attempt(key, { resource }), /explicit deny in a resource-based policy$/)
  t.is(attempt(key, { resource, action: 'dynamodb:DeleteResourcePolicy' }), SHOP)
  await user({ keys: [key], sourceNetworks: ['nowhere'] })
  t.is(attempt(key), UNKNOWN)
  t.regex(errors[0]!, /sourceNetworks\[0\]/)
})

test('only administrators inspect the cluster and act in other accounts', async t => {
  const { user, attempt, metadata } = await startAccess(t)
  const [operator, same] = await Promise.all([operatorCredentials(metadata), operatorCredentials(metadata)])
  t.deepEqual(same, operator)
  const tenant = await user()
  const signed = { [ACCOUNT_HEADER]: BANK }
  t.regex(attempt(tenant, adminPermission('DescribeCluster')), /reserved for administrators/)
  t.regex(attempt(tenant, { signed }), /not an administrator/)
  t.is(attempt(operator, adminPermission('DescribeCluster')), DEFAULT_ACCOUNT)
  t.regex(attempt(operator, { unsigned: signed }), /must be signed/)
  const locked = { arn: 'arn:bank', account: BANK, policy: policy({ Effect: 'Deny', Principal: '*' }) }
  t.is(attempt(operator, { signed, resource: locked }), BANK)
  const foreign = { arn: 'arn:shop', account: SHOP, policy: policy({ Principal: '*' }) }
  t.regex(attempt(operator, { signed, resource: foreign, rule: 'shared' }), /^AccessDenied/)
})

test('permissive mode verifies known keys and confines others to the default account', async t => {
  const { user, role, attempt, session, access } = await startAccess(t, { mode: 'permissive' })
  const [key, stranger] = [await user(), newAccessKey()]
  t.is(attempt(key), SHOP)
  t.regex(attempt({ ...key, secretAccessKey: 'wrong' }), /^InvalidSignature/)
  t.is(attempt(stranger, { signed: { [ACCOUNT_HEADER]: SHOP } }), DEFAULT_ACCOUNT)
  await role({ trustPolicy: trust({ AWS: DEFAULT_ACCOUNT }) })
  await t.throwsAsync(session('AssumeRole', stranger), { code: 'AccessDeniedException' })
  t.deepEqual(access.audit.counts, { allowed: 1, denied: 1, unauthenticated: 1, unverified: 1 })
})

test('a namespace keeps its account, and derived IDs never collide', async t => {
  const { metadata } = await startAccess(t)
  const account = (namespace: string, pinned?: string) => accountOfNamespace(metadata, namespace, pinned)
  t.deepEqual(await Promise.all([account('shop'), account('shop')]), Array(2).fill(derivedAccount('shop')))
  t.is(await account('shop', DEFAULT_ACCOUNT), derivedAccount('shop'))
  t.is(await account('old', derivedAccount('bank')), derivedAccount('bank'))
  t.is(await account('bank'), derivedAccount('bank', 1))
})

test('the credentials file is reloaded, and a broken version changes nothing', async t => {
  const credentialsFile = join(await tempFolder(t), 'keys.yaml')
  await writeFile(credentialsFile, 'accessKeys: [{accessKeyId: a, secretAccessKey: hush, account: 000000000017}]')
  const { attempt, clock, errors } = await startAccess(t, { credentialsFile })
  const key = { accessKeyId: 'a', secretAccessKey: 'hush' }
  await writeFile(credentialsFile, 'accessKeys: [{secretAccessKey: "hush')
  await until(() => clock.advance(500).then(() => errors.length > 0))
  t.is(attempt(key), '000000000017')
  await writeFile(credentialsFile, '{"accessKeys": []}')
  await until(() => clock.advance(500).then(() => attempt(key) === UNKNOWN))
  t.notRegex(errors.join(), /hush/)
})

test('a session works on another server until it expires, and cannot be altered', async t => {
  const { user, attempt, session, clock } = await startAccess(t)
  const temporary = await session('GetSessionToken', await user(), { DurationSeconds: 900 })
  t.is(attempt(temporary), SHOP)
  const token = temporary.sessionToken!
  for (let i = 0; i < token.length; i += 7) {
    const sessionToken = token.slice(0, i) + (token[i] === 'A' ? 'B' : 'A') + token.slice(i + 1)
    t.is(attempt({ ...temporary, sessionToken }), UNKNOWN)
  }
  for (const change of [{ sessionToken: undefined }, { sessionToken: 'v1.' }, { accessKeyId: 'other' }])
    t.is(attempt({ ...temporary, ...change }), UNKNOWN)
  await t.throwsAsync(session('GetSessionToken', temporary), { message: /with session credentials/ })
  await clock.advance(900_000)
  t.regex(attempt(temporary), /^ExpiredTokenException/)
})

test("a chained session ends with its key, its role or the cluster's secret, and keeps the key's networks", async t => {
  const { user, role, attempt, session, store } = await startAccess(t)
  const key = newAccessKey()
  const revocations = [
    () => store('access/secrets/sessions'),
    () => store(userKey(SHOP, 'app')),
    () => user({ keys: [{ ...key, secretAccessKey: 'new' }] }),
    () => user({ keys: [{ ...key, expiresAt: 1 }] }),
    () => role({ uid: '2' }),
  ]
  for (const revoke of revocations) {
    await user({ keys: [key], sourceNetworks: ['10.0.0.0/8'] })
    await role({ trustPolicy: trust({ AWS: SHOP }) })
    const chained = await session('AssumeRole', await session('AssumeRole', key))
    t.is(attempt(chained), SHOP)
    for (const credentials of [key, chained])
      t.regex(attempt(credentials, { sourceIp: '192.0.2.1' }), /from the address/)
    await revoke()
    t.is(attempt(chained), UNKNOWN)
  }
})

test('AssumeRole follows the trust policy and applies the session policy', async t => {
  const { user, role, attempt, session } = await startAccess(t)
  const key = await user({ account: BANK })
  const assume = (parameters?: object) => session('AssumeRole', key, { ExternalId: 'deal', ...parameters })
  const absent = await t.throwsAsync(assume(), { code: 'AccessDeniedException' })
  const Condition = { StringEquals: { 'sts:ExternalId': 'deal' } }
  await role({ trustPolicy: trust({ AWS: BANK }, { Action: 'sts:AssumeRole', Condition }) })
  const refusals: [object, RegExp | string][] = [
    [{ ExternalId: 'other' }, absent.message],
    [{ 'Tags.member.1.Key': 'a', 'Tags.member.1.Value': 'b' }, /sts:TagSession/],
    [{ SourceIdentity: 'ann' }, /sts:SetSourceIdentity/],
    [{ DurationSeconds: 3601 }, /MaxSessionDuration/],
    [{ RoleSessionName: 'a/b' }, /roleSessionName/],
    [{ Policy: '{}' }, /Statement/],
    [{ 'PolicyArns.member.1.arn': 'a' }, /PolicyArns/],
  ]
  for (const [parameters, message] of refusals) await t.throwsAsync(assume(parameters), { message })
  const limited = await assume({ Policy: policy({ Action: 'dynamodb:Get*' }) })
  t.is(attempt(limited), SHOP)
  t.is(
    attempt(limited, { action: 'dynamodb:Scan' }),
    `AccessDeniedException: User: arn:aws:sts::${SHOP}:assumed-role/worker/job is not authorized to perform: ` +
      'dynamodb:Scan on resource: arn:shop because no session policy allows the dynamodb:Scan action',
  )
})

test('an administrator role admits other callers only by their ARN', async t => {
  const { user, role, attempt, session, warnings } = await startAccess(t)
  const [key, administrator] = [await user(), await user({ name: 'admin', administrator: true })]
  const arn = userArn(SHOP, 'app')
  const everybody = (Condition?: object) => trust({ AWS: '*' }, { Condition })
  const impersonal = [
    trust({ AWS: SHOP }),
    trust({ AWS: [`arn:aws:iam::${SHOP}:root`, userArn(SHOP, 'other')] }),
    everybody(),
    everybody({ StringEquals: { 'aws:PrincipalAccount': SHOP } }),
    everybody({ ArnLike: { 'aws:PrincipalArn': userArn(SHOP, '*') } }),
    everybody({ ArnNotEquals: { 'aws:PrincipalArn': userArn(SHOP, 'other') } }),
  ]
  for (const trustPolicy of impersonal) {
    await role({ administrator: true, trustPolicy })
    await t.throwsAsync(session('AssumeRole', key), { code: 'AccessDeniedException' }, trustPolicy)
    t.is(attempt(await session('AssumeRole', administrator)), SHOP)
    t.regex(warnings.splice(0).join(), /admits only administrators/)
  }
  for (const trustPolicy of [trust({ AWS: arn }), everybody({ ArnEquals: { 'aws:PrincipalArn': arn } })]) {
    await role({ administrator: true, trustPolicy })
    t.is(attempt(await session('AssumeRole', key), adminPermission('DescribeCluster')), SHOP)
  }
  t.deepEqual(warnings, [])
  const statement = (Effect: string, AWS: string) => ({ Effect, Principal: { AWS }, Action: '*' })
  await role({ administrator: true, trustPolicy: { Statement: [statement('Allow', arn), statement('Deny', '*')] } })
  await t.throwsAsync(session('AssumeRole', key), { code: 'AccessDeniedException' })
})

test('a role accepts valid tokens of the service accounts that it trusts', async t => {
  const { role, attempt, session, issuer, entries } = await startAccess(t)
  const exchange = (WebIdentityToken: string) =>
    session('AssumeRoleWithWebIdentity', newAccessKey(), { WebIdentityToken })
  const Condition = { StringEquals: { 'aws:PrincipalTag/kubernetes-namespace': 'shop' } }
  await role({ serviceAccounts: ['shop/*'], policy: policy({ Condition }) })
  const token = await issuer.token()
  t.is(attempt(await exchange(token)), SHOP)
  t.is(entries.at(-1)!.subject, 'system:serviceaccount:shop:api')
  const foreign = await issuer.token({ sub: 'system:serviceaccount:shop2:api' })
  const [head, claims] = token.split('.')
  const refusals: [string, RegExp][] = [
    [foreign, /^Not authorized/],
    [await issuer.token({ aud: ['kubernetes'] }), /audience/],
    [await issuer.token({ iss: 'other' }), /No OpenIDConnect provider/],
    [await issuer.token({ exp: 1 }), /^Token expired/],
    [await issuer.token({ exp: undefined }), /could not be validated/],
    [`${head}.${claims}.${foreign.split('.')[2]}`, /could not be validated/],
    [`${Buffer.from('{"alg":"none"}').toString('base64url')}.${claims}.`, /could not be validated/],
    ['text', /not a valid JWT/],
  ]
  for (const [refused, message] of refusals) await t.throwsAsync(exchange(refused), { message })

  await role({ trustPolicy: trust({ AWS: '*' }) })
  await t.throwsAsync(exchange(token), { message: /^Not authorized/ })
  const Federated = `arn:aws:iam::${SHOP}:oidc-provider/cluster.test`
  await role({ trustPolicy: trust({ Federated }, { Condition: { StringLike: { 'cluster.test:sub': '*:shop2:*' } } }) })
  t.is(attempt(await exchange(foreign)), SHOP)
  await t.throwsAsync(exchange(token), { message: /^Not authorized/ })
})

test("the issuer's keys are refetched at a limited rate and outlast its outage", async t => {
  const tokenFile = join(await tempFolder(t), 'token')
  await writeFile(tokenFile, 'own\n')
  const { role, session, issuer, clock } = await startAccess(t, { tokenFile })
  await role({ serviceAccounts: ['shop/api'] })
  const exchange = async () =>
    session('AssumeRoleWithWebIdentity', newAccessKey(), { WebIdentityToken: await issuer.token() })
  issuer.isDown = true
  await t.throwsAsync(exchange(), { code: 'IDPCommunicationError' })
  issuer.isDown = false
  await clock.advance(5000)
  await exchange()
  issuer.rotate()
  await t.throwsAsync(exchange(), { code: 'InvalidIdentityToken' })
  await clock.advance(5000)
  await Promise.all([exchange(), exchange()])
  issuer.isDown = true
  await clock.advance(600_000)
  await exchange()
  t.deepEqual(issuer.fetches, ['Bearer own', 'Bearer own'])
})

test('audit entries name the deciding statement, and nothing printable contains a secret', async t => {
  const { user, attempt, entries, access } = await startAccess(t)
  const secret = 'hush'.repeat(10)
  attempt(await user({ keys: [{ accessKeyId: 'a', secretAccessKey: secret }], policy: policy({ Sid: 'Read' }) }))
  attempt({ accessKeyId: secret, secretAccessKey: 'a' })
  t.like(entries, [
    {
      result: 'allowed',
      principal: userArn(SHOP, 'app'),
      statement: 'Read',
      resource: 'arn:shop',
      sourceIp: '10.0.0.1',
    },
    { result: 'unauthenticated', reason: 'UnrecognizedClientException' },
  ])
  t.false(inspect([entries, access.directory.list()], { depth: null, showHidden: true }).includes(secret))
})

test('audit entries connect a session with its key, and reach the owner of a resource', async t => {
  const { user, role, attempt, session, entries } = await startAccess(t)
  await role({ trustPolicy: trust({ AWS: [BANK, SHOP] }) })
  for (const name of ['ann', 'bob']) {
    const key = await user({ account: BANK, name })
    const first = await session('AssumeRole', key)
    const chained = await session('AssumeRole', first)
    attempt(chained)
    const [started, continued, used] = entries.splice(0)
    const origin = { originAccessKeyId: key.accessKeyId }
    t.like(started, { accessKeyId: key.accessKeyId, sessionAccessKeyId: first.accessKeyId })
    t.like(continued, { ...origin, accessKeyId: first.accessKeyId, sessionAccessKeyId: chained.accessKeyId })
    t.like(used, { ...origin, accessKeyId: chained.accessKeyId, principal: started!.sessionPrincipal })
    t.deepEqual([started!, used!].map(recipientsOf), [[BANK, SHOP], [SHOP]])
  }
  const guest = await user({ account: BANK })
  const shared = policy({ Principal: { AWS: BANK } })
  for (const resource of [{ account: SHOP, policy: shared }, { account: SHOP }, { account: '> x' }])
    attempt(guest, { resource: { arn: 'arn:shop', ...resource }, rule: 'shared' })
  t.deepEqual(
    entries.map(entry => [entry.result, ...recipientsOf(entry)]),
    [
      ['allowed', BANK, SHOP],
      ['denied', BANK, SHOP],
      ['denied', BANK],
    ],
  )
})

function entry(i: number, result: AuditEntry['result']): AuditEntry {
  return { time: new Date(i).toISOString(), requestId: String(i), operation: 'DeleteTable', result, sourceIp: '::1' }
}

test('recent entries are shared between servers, and refusals do not displace changes', async t => {
  const deps = await startAccess(t)
  const [one, two] = [new RecentEntries(deps), new RecentEntries(deps)]
  one.write(entry(0, 'allowed'))
  for (let i = 1; i <= 2000; i++) two.write(entry(i, 'denied'))
  await deps.clock.advance(10_000)
  const read = await new RecentEntries(deps).read()
  t.deepEqual([read.length, read[0], read.at(-1)], [101, entry(2000, 'denied'), entry(0, 'allowed')])
})

test('a failed audit destination is retried with a bounded backlog', async t => {
  const deps = await startAccess(t)
  let delivered: number | undefined
  const sink = new BufferedSink(deps, 'all', async ({ length }) => {
    if (delivered === undefined) throw new Error('down')
    delivered += length
  })
  for (let i = 0; i < MAX_PENDING_ENTRIES + 5; i++) sink.write(entry(i, 'allowed'))
  await deps.clock.advance(500)
  delivered = 0
  await sink.close()
  t.deepEqual([delivered, sink.dropped, deps.errors.length], [MAX_PENDING_ENTRIES, 5, 1])
})
