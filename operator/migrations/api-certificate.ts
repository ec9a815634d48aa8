/**
 * Installations from 0.5 or earlier have one CA for the API and the internal ports, until they replace the internal one.
 * Helm makes every certificate valid for clients too, so those ports would admit the API's. Whenever the chart generates
 * that certificate, it therefore runs this program, which replaces it with one that is valid for servers only. The
 * arguments are the namespace and the name of the certificate's Secret.
 */
import 'reflect-metadata'
import { createHash, createPrivateKey, createPublicKey, KeyObject, subtle, type webcrypto } from 'node:crypto'
import * as x509 from '@peculiar/x509'
import { KubeClient } from '../kube/client.ts'
import { connect } from '../kube/connection.ts'
import { SECRETS } from '../kube/kinds.ts'
import type { Secret } from '../kube/objects.ts'

/** This annotation holds the SHA-256 of the checked certificate, so that the chart need not run the program again. */
export const CHECKED = 'tavola.dev/checked-certificate'

const NEW_KEY = { name: 'ECDSA', namedCurve: 'P-256' }
/** Web Crypto has other names for curves than OpenSSL. */
const CURVES: Record<string, string> = { prime256v1: 'P-256', secp384r1: 'P-384', secp521r1: 'P-521' }

/** Both members are in PEM format. */
type KeyPair = { certificate: string; key: string }

/** Returns whether the certificate was replaced. Errors: KubeError; an entry is missing; those of `reissue`. */
export async function limitToServers(client: KubeClient, namespace: string, name: string): Promise<boolean> {
  const secret = await client.get(SECRETS, namespace, name)
  const present = entryOf(secret, name, 'tls.crt')
  const certificate = new x509.X509Certificate(present)
  const usages = certificate.getExtension(x509.ExtendedKeyUsageExtension)?.usages ?? []
  const caKey = async () => entryOf(await client.get(SECRETS, namespace, `${name}-ca`), `${name}-ca`, 'tls.key')
  const pair = usages.includes(x509.ExtendedKeyUsage.clientAuth) ? await reissue(certificate, await caKey()) : undefined
  const digest = createHash('sha256').update(pair?.certificate ?? present)
  const { resourceVersion } = secret!.metadata
  const patch: Secret = {
    metadata: { namespace, name, resourceVersion, annotations: { [CHECKED]: digest.digest('hex') } },
    ...(pair && { data: { 'tls.crt': btoa(pair.certificate), 'tls.key': btoa(pair.key) } }),
  }
  await client.merge(SECRETS, patch)
  return pair !== undefined
}

function entryOf(secret: Secret | undefined, name: string, entry: string): string {
  const value = secret?.data?.[entry]
  if (!value) throw new Error(`The Secret ${name} is missing, or has no entry ${entry}.`)
  return Buffer.from(value, 'base64').toString()
}

/**
 * Returns a certificate with the same names and validity, for servers only. It has a new key, because whoever has the
 * old key could go on using the old certificate. Errors: the CA has not signed `old`.
 */
async function reissue(old: x509.X509Certificate, caKeyPem: string): Promise<KeyPair> {
  const caKey = createPrivateKey(caKeyPem)
  const caPublicKey = new x509.PublicKey(createPublicKey(caKey).export({ type: 'spki', format: 'pem' }))
  if (!(await old.verify({ publicKey: caPublicKey, signatureOnly: true })))
    throw new Error("The chart's CA did not sign this certificate. Name its Secret in https.existingSecret.")
  // The library's type for this member extends a type of browsers, which a program for Node.js does not have.
  const signature = old.signatureAlgorithm as webcrypto.RsaHashedImportParams
  const algorithm = { ...signature, namedCurve: CURVES[caKey.asymmetricKeyDetails?.namedCurve ?? ''] }
  const { publicKey, privateKey } = (await subtle.generateKey(NEW_KEY, true, ['sign'])) as webcrypto.CryptoKeyPair
  const replaced = [x509.ExtendedKeyUsageExtension, x509.SubjectKeyIdentifierExtension]
  const kept = old.extensions.filter(extension => !replaced.some(type => extension instanceof type))
  const certificate = await x509.X509CertificateGenerator.create({
    subject: old.subjectName,
    issuer: old.issuerName,
    notBefore: old.notBefore,
    notAfter: old.notAfter,
    publicKey,
    signingKey: caKey.toCryptoKey(algorithm, false, ['sign']),
    signingAlgorithm: algorithm,
    extensions: [...kept, new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth])],
  })
  const key = KeyObject.from(privateKey).export({ type: 'sec1', format: 'pem' }).toString()
  return { certificate: `${certificate.toString('pem')}\n`, key }
}

if (import.meta.main) {
  const [namespace, name] = process.argv.slice(2)
  if (!namespace || !name) throw new Error('The arguments must be the namespace and the name of a Secret.')
  const isReplaced = await limitToServers(new KubeClient(await connect()), namespace, name)
  console.log(`The certificate in the Secret ${name} ${isReplaced ? 'is now valid for servers only' : 'was kept'}.`)
}
