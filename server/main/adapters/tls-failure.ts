/** Explains why a TLS connection fails and what to do about it. The errors of the client libraries do not. */
import { type Tls, tlsOptions } from '../../cluster/rpc/tls.ts'

const HANDSHAKE_MS = 2000
/** A server that refuses our certificate says so after the handshake. */
const REFUSAL_MS = 300

const UNTRUSTED = new Set([
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'CERT_SIGNATURE_FAILURE',
])

/** Tries a handshake with the URL's host and port. Returns undefined if TLS is not the problem. */
export async function tlsFailure(url: string, tls: Tls | undefined): Promise<string | undefined> {
  const error = await handshake(url, tls)
  const code = error?.code ?? ''
  const { host } = new URL(url)
  if (!error || ['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'ENETUNREACH', 'ETIMEDOUT', 'EHOSTUNREACH'].includes(code))
    return undefined
  if (UNTRUSTED.has(code))
    return tls
      ? `the certificate of ${host} is not signed by the authority in --tls-ca`
      : `the certificate of ${host} is not trusted here: set --tls-ca, --tls-cert and --tls-key`
  if (code === 'CERT_HAS_EXPIRED') return `the certificate of ${host} has expired`
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return `the certificate of ${host} is for other names: ${error.message}`
  if (/alert|ECONNRESET/i.test(`${code} ${error.message}`))
    return `${host} does not accept ${tls ? 'the certificate in --tls-cert' : 'a client without a certificate: give --tls-cert and --tls-key'}`
  if (/wrong version number|packet length too long|EPROTO/i.test(`${code} ${error.message}`))
    return `${host} does not speak TLS`
  return `the handshake with ${host} failed: ${error.message}`
}

async function handshake(url: string, tls: Tls | undefined): Promise<NodeJS.ErrnoException | undefined> {
  const { connect } = await import('node:tls')
  const { hostname, port } = new URL(url)
  const host = hostname.replace(/^\[|\]$/g, '')
  return new Promise(resolve => {
    const own = tls && tlsOptions(tls)
    const isName = !/^[\d.]+$|:/.test(host)
    const socket = connect({
      host,
      port: Number(port),
      ...own,
      ...(isName && { servername: host }),
      ALPNProtocols: ['h2'],
    })
    const end = (error?: NodeJS.ErrnoException) => {
      clearTimeout(timer)
      socket.destroy()
      resolve(error)
    }
    let timer = setTimeout(end, HANDSHAKE_MS)
    socket.once('error', end)
    socket.once('secureConnect', () => {
      clearTimeout(timer)
      timer = setTimeout(end, REFUSAL_MS)
      socket.resume()
    })
  })
}
