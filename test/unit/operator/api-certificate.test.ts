import 'reflect-metadata'
import { createHash, createPrivateKey, KeyObject, subtle, type webcrypto, X509Certificate } from 'node:crypto'
import * as x509 from '@peculiar/x509'
import test from 'ava'
import { SECRETS } from '../../../operator/kube/kinds.ts'
import { CHECKED, limitToServers } from '../../../operator/migrations/api-certificate.ts'
import { OperatorSetup } from './setup.ts'

const { serverAuth, clientAuth } = x509.ExtendedKeyUsage
const RSA = { name: 'RSASSA-PKCS1-v1_5', modulusLength: 2048, publicExponent: Uint8Array.of(1, 0, 1), hash: 'SHA-256' }
const P256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const P384 = { name: 'ECDSA', namedCurve: 'P-384', hash: 'SHA-384' }

type Algorithm = typeof RSA | typeof P256

const keysFor = (algorithm: Algorithm) =>
  subtle.generateKey(algorithm, true, ['sign', 'verify']) as Promise<webcrypto.CryptoKeyPair>
const pemOf = (key: webcrypto.CryptoKey) => KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString()

/** Stores a CA and a certificate as the chart does. `storedCa` is the algorithm of another CA to store instead. */
async function install(algorithm: Algorithm, usages: string[], storedCa?: Algorithm) {
  const { client } = new OperatorSetup()
  const [caKeys, keys] = await Promise.all([keysFor(algorithm), keysFor(P256)])
  const common = { issuer: 'CN=ca', signingKey: caKeys.privateKey, signingAlgorithm: algorithm }
  const ca = await x509.X509CertificateGenerator.create({ ...common, subject: 'CN=ca', publicKey: caKeys.publicKey })
  const certificate = await x509.X509CertificateGenerator.create({
    ...common,
    subject: 'CN=api',
    publicKey: keys.publicKey,
    notBefore: new Date('2020-01-01'),
    notAfter: new Date('2060-01-01'),
    extensions: [
      new x509.SubjectAlternativeNameExtension([
        { type: 'dns', value: 'api.tavola.svc' },
        { type: 'ip', value: '127.0.0.1' },
      ]),
      new x509.ExtendedKeyUsageExtension(usages),
    ],
  })
  const caKey = pemOf((storedCa ? await keysFor(storedCa) : caKeys).privateKey)
  const data = { 'ca.crt': btoa(`${ca}`), 'tls.crt': btoa(`${certificate}`), 'tls.key': btoa(pemOf(keys.privateKey)) }
  await client.create(SECRETS, { metadata: { namespace: 'tavola', name: 'https' }, data })
  await client.create(SECRETS, {
    metadata: { namespace: 'tavola', name: 'https-ca' },
    data: { 'tls.key': btoa(caKey) },
  })
  const read = async () => (await client.get(SECRETS, 'tavola', 'https'))!
  return { client, data, read, run: () => limitToServers(client, 'tavola', 'https') }
}

const digestOf = (entry: string) => createHash('sha256').update(atob(entry)).digest('hex')

for (const [name, algorithm] of Object.entries({ RSA, P256, P384 }))
  test(`a certificate for clients is replaced once, by one for servers from the same CA (${name})`, async t => {
    const { data: before, read, run } = await install(algorithm, [serverAuth, clientAuth])
    t.true(await run())
    const { data, metadata } = await read()
    const [ca, old, fresh] = [before['ca.crt'], before['tls.crt'], data!['tls.crt']!].map(
      entry => new X509Certificate(atob(entry)),
    ) as [X509Certificate, X509Certificate, X509Certificate]
    t.deepEqual(fresh.keyUsage, [serverAuth])
    t.true(fresh.checkIssued(ca) && fresh.verify(ca.publicKey))
    t.true(fresh.checkPrivateKey(createPrivateKey(atob(data!['tls.key']!))))
    t.false(fresh.publicKey.equals(old.publicKey))
    t.not(fresh.serialNumber, old.serialNumber)
    for (const field of ['subject', 'subjectAltName', 'validFrom', 'validTo'] as const) t.is(fresh[field], old[field])
    t.is(data!['ca.crt'], before['ca.crt'])
    t.is(metadata.annotations?.[CHECKED], digestOf(data!['tls.crt']!))
    t.false(await run())
    t.deepEqual((await read()).data, data)
  })

test('a certificate for servers only is kept and marked, whoever has signed it', async t => {
  const { data, read, run } = await install(P256, [serverAuth], P256)
  t.false(await run())
  t.like(await read(), { data, metadata: { annotations: { [CHECKED]: digestOf(data['tls.crt']) } } })
})

test('a certificate for clients from another CA is refused and left as it is', async t => {
  for (const storedCa of [P256, RSA]) {
    const { read, run } = await install(P256, [serverAuth, clientAuth], storedCa)
    const before = await read()
    await t.throwsAsync(run(), { message: /did not sign this certificate.*https\.existingSecret/ })
    t.deepEqual(await read(), before)
  }
})

test('a missing Secret is named', async t => {
  const { client, run } = await install(P256, [clientAuth])
  await t.throwsAsync(limitToServers(client, 'tavola', 'other'), { message: /Secret other is missing/ })
  await client.delete(SECRETS, (await client.get(SECRETS, 'tavola', 'https-ca'))!)
  await t.throwsAsync(run(), { message: /Secret https-ca is missing/ })
})
