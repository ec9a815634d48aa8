/** IP addresses and CIDR ranges. An IPv4-mapped IPv6 address counts as its IPv4 address. */
import { BoundedCache } from '../../base/collections/bounded-cache.ts'

type Address = { bits: 32 | 128; value: bigint }
export type Network = { bits: 32 | 128; first: bigint; last: bigint }

const MAX_ADDRESS_LENGTH = 45
const addresses = new BoundedCache<Address | undefined>(4096)

/** Parses a CIDR range or a single address. Returns undefined for any other text. */
export function parseNetwork(text: string): Network | undefined {
  const [, host = '', prefix] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? []
  const address = parseAddress(host)
  if (!address || Number(prefix) > address.bits) return undefined
  const hostMask = (1n << BigInt(address.bits - Number(prefix ?? address.bits))) - 1n
  return { bits: address.bits, first: address.value & ~hostMask, last: address.value | hostMask }
}

export function isInNetworks(text: string, networks: Network[]): boolean {
  if (text.length > MAX_ADDRESS_LENGTH) return false
  const address = addresses.get(text) ?? addresses.put(text, parseAddress(text))
  if (!address) return false
  return networks.some(
    ({ bits, first, last }) => bits === address.bits && first <= address.value && address.value <= last,
  )
}

function parseAddress(text: string): Address | undefined {
  return text.includes(':') ? parseIpv6(text) : parseIpv4(text)
}

function parseIpv4(text: string): Address | undefined {
  if (!/^\d{1,3}(\.\d{1,3}){3}$/.test(text)) return undefined
  const bytes = text.split('.').map(Number)
  if (bytes.some(byte => byte > 255)) return undefined
  return { bits: 32, value: BigInt(bytes.reduce((sum, byte) => sum * 256 + byte)) }
}

function parseIpv6(text: string): Address | undefined {
  // The URL parser validates the address and rewrites an embedded IPv4 address as two groups.
  const host = /^[\da-f:.]+$/i.test(text) ? URL.parse(`http://[${text}]`)?.hostname : undefined
  if (host === undefined) return undefined
  const digits = (half: string) =>
    half
      .split(':')
      .map(group => group.padStart(4, '0'))
      .join('')
  const [head = '', tail = ''] = host.slice(1, -1).split('::').map(digits)
  const value = BigInt(`0x${head.padEnd(32 - tail.length, '0')}${tail}`)
  return value >> 32n === 0xffffn ? { bits: 32, value: value & 0xffffffffn } : { bits: 128, value }
}
