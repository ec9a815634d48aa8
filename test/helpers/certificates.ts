/** Creates certificates for a test. */
import 'reflect-metadata'
import { createPrivateKey, KeyObject, subtle, type webcrypto } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as x509 from '@peculiar/x509'
import type { Tls } from '../../server/cluster/rpc/tls.ts'
import type { TlsFiles } from '../../server/main/adapters/cluster-adapters.ts'

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const LIFETIME_MS = 2 * 86_400_000
const HERE = ['IP:127.0.0.1', 'DNS:localhost']

type Authority = { name: string; key: webcrypto.CryptoKey }

/** Creates a CA and a certificate for `names` in `folder`, and returns their paths. */
export async function issue(folder: string, name: string, names = HERE): Promise<TlsFiles> {
  await create(join(folder, `${name}-ca`), `${name}-ca`, [new x509.BasicConstraintsExtension(true, undefined, true)])
  return issueAnother(folder, name, `${name}-node`, names)
}

/** Creates another certificate with the CA that `issue` created under `name`. */
export async function issueAnother(
  folder: string,
  name: string,
  own: string,
  names: string[],
  { isForServersOnly = false } = {},
): Promise<TlsFiles> {
  const ca = join(folder, `${name}-ca`)
  const path = join(folder, own)
  const key = createPrivateKey(await readFile(`${ca}.key`)).toCryptoKey(ALGORITHM, false, ['sign'])
  const alternatives = names.map(text => ({
    type: text.startsWith('IP:') ? ('ip' as const) : ('dns' as const),
    value: text.replace(/^(IP|DNS):/, ''),
  }))
  const extensions: x509.Extension[] = [new x509.SubjectAlternativeNameExtension(alternatives)]
  if (isForServersOnly) extensions.push(new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]))
  await create(path, 'node', extensions, { name: `${name}-ca`, key })
  return { ca: `${ca}.pem`, certificate: `${path}.pem`, key: `${path}.key` }
}

/** Writes a new key and its certificate. Without an authority, the certificate is self-signed. */
async function create(path: string, name: string, extensions: x509.Extension[], authority?: Authority): Promise<void> {
  const { publicKey, privateKey } = await subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${name}`,
    issuer: `CN=${authority?.name ?? name}`,
    notBefore: new Date(Date.now() - 60_000),
    notAfter: new Date(Date.now() + LIFETIME_MS),
    publicKey,
    signingKey: authority?.key ?? privateKey,
    signingAlgorithm: ALGORITHM,
    extensions,
  })
  await writeFile(`${path}.key`, KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 })
  await writeFile(`${path}.pem`, `${certificate.toString('pem')}\n`)
}

export async function read({ ca, certificate, key }: TlsFiles): Promise<Tls> {
  return { ca: await readFile(ca), certificate: await readFile(certificate), key: await readFile(key) }
}
