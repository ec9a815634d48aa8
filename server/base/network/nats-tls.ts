/** Chooses the `tls` option of the NATS client. */
import { isIP } from 'node:net'
import type { PeerCertificate } from 'node:tls'
import { addressOf } from './quorum.ts'

/**
 * Without certificates, the client starts TLS whenever a server offers it, and then trusts only public authorities.
 * Those never certify a Kubernetes service name, so `null` declines the offer. This keeps plain clients connected while
 * the chart's NATS switches to TLS.
 */
export function natsTlsOption<T>(servers: string[], certificates: T | undefined): { tls?: T | null } {
  if (certificates) return { tls: { ...certificates, ...addressCheck(servers) } }
  return servers.every(url => /^nats:\/\/.*\.svc:\d+$/.test(url)) ? { tls: null } : {}
}

/**
 * When the NATS client connects to an IP address, it checks the certificate against `localhost`, and does not say which
 * server it has called. This check therefore accepts a certificate for any of the listed addresses. It also accepts
 * `localhost`, as the client itself does.
 */
function addressCheck(servers: string[]): object {
  const hosts = servers.map(url =>
    addressOf(url)
      .replace(/:\d+\/?$/, '')
      .replace(/^\[|\]$/g, ''),
  )
  const addresses = hosts.filter(host => isIP(host))
  if (addresses.length === 0) return {}
  return {
    checkServerIdentity(name: string, certificate: PeerCertificate): Error | undefined {
      const { checkServerIdentity } = process.getBuiltinModule('node:tls')
      const names = name === 'localhost' ? [...addresses, name] : [name]
      const errors = names.map(each => checkServerIdentity(each, certificate))
      return errors.includes(undefined) ? undefined : errors[0]
    },
  }
}
