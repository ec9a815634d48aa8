import { isInNetworks, type Network, parseNetwork } from '../data/policy/network.ts'
import type { AccessControl } from './access/access-control.ts'
import type { RecentEntries } from './access/audit/recent-entries.ts'
import { type AccessRequest, accessDenied } from './access/caller.ts'
import type { HttpRequest } from './http/message.ts'
import type { PermissionChecker } from './permissions/checker.ts'

export type RequestAuthDeps = {
  access: AccessControl
  checker: PermissionChecker
  recentEntries: RecentEntries
  trustedProxies: Network[]
  /** Client certificates are checked in the handshake, so a plain port must not offer a way around them. */
  requiresTls: boolean
}

/** `active` is undefined while no feature of access control is on. Its code is then loaded only on demand. */
export type OptionalAuth = { active: RequestAuth | undefined; load(): Promise<RequestAuth> }

/** `body` holds the bytes as they were sent. */
export type Received = { id: string; operation: string; body: Buffer | string }

const MAX_PROXY_HOPS = 16

/** Connects HTTP requests to access control. */
export class RequestAuth {
  readonly access: AccessControl
  readonly checker: PermissionChecker
  readonly recentEntries: RecentEntries
  readonly #deps: RequestAuthDeps

  constructor(deps: RequestAuthDeps) {
    this.access = deps.access
    this.checker = deps.checker
    this.recentEntries = deps.recentEntries
    this.#deps = deps
  }

  /** Errors: AccessDeniedException if the request needed TLS. */
  describe(request: HttpRequest, { id, operation, body }: Received): AccessRequest {
    const { method, url, headers, rawHeaders, socket } = request
    const isSecure = 'encrypted' in socket
    if (this.#deps.requiresTls && !isSecure)
      throw accessDenied('This server requires a client certificate. Use its HTTPS port.')
    const address = socket.remoteAddress ?? ''
    const sourceIp = address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address
    const direct = { method, url, headers, rawHeaders, body, id, operation, sourceIp, isSecure }
    return this.#isProxy(sourceIp) ? this.#forwarded(direct) : direct
  }

  /** The client is the last hop that is not a trusted proxy. Anything before it is the client's own claim. */
  #forwarded(request: AccessRequest): AccessRequest {
    const entries = (name: string) =>
      request.headers[name]
        ?.toString()
        .split(',')
        .slice(-MAX_PROXY_HOPS)
        .map(entry => entry.trim()) ?? []
    const hops = entries('x-forwarded-for').map(withoutPort)
    const client = hops.findLast(hop => !this.#isProxy(hop)) ?? hops[0] ?? request.sourceIp
    const protocol = entries('x-forwarded-proto').at(-1)
    return {
      ...request,
      sourceIp: parseNetwork(client) ? client : 'unknown',
      isSecure: protocol === undefined ? request.isSecure : protocol === 'https',
    }
  }

  #isProxy(address: string): boolean {
    const { trustedProxies } = this.#deps
    return trustedProxies.length > 0 && isInNetworks(address, trustedProxies)
  }
}

/** Some proxies write `192.0.2.1:4711` or `[2001:db8::1]:4711`. An IPv6 address without brackets has no port. */
function withoutPort(hop: string): string {
  const [, ipv4, ipv6] = /^(?:([\d.]+)|\[([^\]]+)\])(?::\d{1,5})?$/.exec(hop) ?? []
  return ipv4 ?? ipv6 ?? hop
}
