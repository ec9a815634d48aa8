// Replaces the API's certificate with one that has a new key and is valid for servers only. Neither Helm nor Node can
// create such a certificate, so this changes three fields of the present one (RFC 5280, section 4.1) and signs it again.
import { generateKeyPairSync, randomBytes, sign, verify, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'

const SEQUENCE = 0x30
const INTEGER = 0x02
const BIT_STRING = 0x03
const EXTENSIONS = 0xa3
const KEY_IDENTIFIER = '0603551d0e'
const EXTENDED_USAGE = '0603551d25'
const SERVERS_ONLY = Buffer.from(`3013${EXTENDED_USAGE}040c300a06082b06010505070301`, 'hex')

function encode(tag, ...parts) {
  const content = Buffer.concat(parts)
  const digits = []
  for (let rest = content.length; rest > 0; rest >>= 8) digits.unshift(rest & 0xff)
  const length = content.length < 0x80 ? [content.length] : [0x80 + digits.length, ...digits]
  return Buffer.concat([Buffer.of(tag, ...length), content])
}

/** Returns where the content of a DER element begins and ends. */
function boundsOf(der) {
  const digits = Math.max(0, der[1] - 0x80)
  return [2 + digits, 2 + digits + (digits > 0 ? der.readUIntBE(2, digits) : der[1])]
}

function childrenOf(der) {
  const children = []
  for (let rest = der.subarray(...boundsOf(der)); rest.length > 0; rest = rest.subarray(children.at(-1).length))
    children.push(rest.subarray(0, boundsOf(rest)[1]))
  return children
}

function reissue(pem, caKey) {
  const [signed, algorithm, signature] = childrenOf(new X509Certificate(pem).raw)
  const bits = signature.subarray(boundsOf(signature)[0] + 1)
  const hash = ['sha256', 'sha384', 'sha512'].find(name => verify(name, signed, caKey, bits))
  if (!hash) throw new Error("The chart's CA did not sign this certificate. Name its Secret in https.existingSecret.")
  const [version, , , issuer, validity, subject, , extensions] = childrenOf(signed)
  const isKept = extension => ![KEY_IDENTIFIER, EXTENDED_USAGE].includes(childrenOf(extension)[0].toString('hex'))
  const kept = childrenOf(childrenOf(extensions)[0]).filter(isKept)
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const serial = encode(INTEGER, Buffer.of(1), randomBytes(16))
  const fields = [version, serial, algorithm, issuer, validity, subject, publicKey.export({ type: 'spki', format: 'der' })]
  const body = encode(SEQUENCE, ...fields, encode(EXTENSIONS, encode(SEQUENCE, ...kept, SERVERS_ONLY)))
  const der = encode(SEQUENCE, body, algorithm, encode(BIT_STRING, Buffer.of(0), sign(hash, body, caKey)))
  return { 'tls.crt': new X509Certificate(der).toString(), 'tls.key': privateKey.export({ type: 'sec1', format: 'pem' }) }
}

async function callSecret(name, method, body) {
  const token = readFileSync('/var/run/secrets/kubernetes.io/serviceaccount/token', 'utf8')
  const response = await fetch(`${process.env.SECRETS_URL}/${name}`, {
    method,
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(30_000),
  })
  if (!response.ok) throw new Error(`${method} of the Secret ${name} has failed: ${await response.text()}`)
  return response.json()
}

const { SECRET } = process.env
const [{ data, metadata }, ca] = await Promise.all([callSecret(SECRET, 'GET'), callSecret(`${SECRET}-ca`, 'GET')])
const stringData = reissue(atob(data['tls.crt']), atob(ca.data['tls.key']))
await callSecret(SECRET, 'PATCH', { metadata: { resourceVersion: metadata.resourceVersion }, stringData })
console.log(`The certificate in the Secret ${SECRET} is now valid for servers only.`)
