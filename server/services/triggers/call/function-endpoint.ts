/** Recognizes the function endpoint behind a webhook URL by its addresses, whatever the URL calls it. */
import { BlockList, isIP } from 'node:net'

/** Returns all addresses of a host name. It rejects if there are none. */
export type Resolver = (name: string) => Promise<string[]>

/** Every path of the Lambda API contains the date of a version. Escapes could conceal it. */
const MAY_BE_LAMBDA_PATH = /\d{4}-\d\d-\d\d|%/

export async function systemResolver(name: string): Promise<string[]> {
  const found = await process.getBuiltinModule('node:dns/promises').lookup(name, { all: true })
  return found.map(({ address }) => address)
}

export class FunctionEndpoint {
  readonly #url: URL
  readonly #resolve: Resolver

  constructor(url: URL, resolve: Resolver) {
    this.#url = url
    this.#resolve = resolve
  }

  isNamedBy(url: URL): boolean {
    return url.origin === this.#url.origin
  }

  /** Tells whether `url` leads to the endpoint at present. Errors: a name cannot be resolved. */
  async isBehind(url: URL): Promise<boolean> {
    if (portOf(url) !== portOf(this.#url)) return false
    const addresses = await this.#addressesOf(url)
    return (await Promise.all(addresses.map(address => this.isReachedAt(url, address)))).includes(true)
  }

  /** Tells whether a request for `url` that is sent to `address` reaches the endpoint. Errors: as `isBehind`. */
  async isReachedAt(url: URL, address: string): Promise<boolean> {
    if (portOf(url) !== portOf(this.#url)) return false
    const local = localAddresses()
    const isLocal = contains(local, address)
    // An ingress serves many host names at one address. Their other paths cannot invoke a function.
    if (!isLocal && !isIP(hostOf(url)) && !MAY_BE_LAMBDA_PATH.test(url.pathname)) return false
    const own = await this.#addressesOf(this.#url)
    // A server on this machine may listen on all of its addresses.
    return isLocal ? own.some(each => contains(local, each)) : contains(listOf(own), address)
  }

  async #addressesOf(url: URL): Promise<string[]> {
    const host = hostOf(url)
    return isIP(host) ? [host] : this.#resolve(host)
  }
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '')
}

function portOf({ port, protocol }: URL): number {
  return Number(port || (protocol === 'https:' ? 443 : 80))
}

function localAddresses(): BlockList {
  const interfaces = Object.values(process.getBuiltinModule('node:os').networkInterfaces()).flatMap(each => each ?? [])
  const list = listOf(['0.0.0.0', '::', '::1', ...interfaces.map(({ address }) => address)])
  list.addSubnet('127.0.0.0', 8)
  return list
}

/** A BlockList compares values, and takes an IPv4-mapped IPv6 address for its IPv4 address. */
function listOf(addresses: string[]): BlockList {
  const list = new BlockList()
  for (const address of addresses) list.addAddress(address, familyOf(address))
  return list
}

function contains(list: BlockList, address: string): boolean {
  return list.check(address, familyOf(address))
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 6 ? 'ipv6' : 'ipv4'
}
