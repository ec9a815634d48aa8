/** Validates the Host header. RFC 9112 requires the status 400 if it is repeated or invalid. */

/** A name or an IPv6 address as in RFC 3986, and an optional port. */
const HOST = /^(?:(?:[\w.~!$&'()*+,;=-]|%[\da-f]{2})*|\[([\da-f:.]+)(?:%25[\w.~-]+)?\])(?::\d*)?$/i

/** Nearly all requests name the same host, so the lean path pays for one comparison. */
let lastValid = ''

export function isValidHost(host: string): boolean {
  if (host === lastValid) return true
  const match = HOST.exec(host)
  if (!match || (match[1] !== undefined && !URL.canParse(`http://[${match[1]}]`))) return false
  lastValid = host
  return true
}

/** node:http keeps only the first of several Host headers. It refuses a missing one by itself. */
export function hasBadHost(rawHeaders: string[]): boolean {
  const hosts = rawHeaders.filter((_, i) => i % 2 === 1 && rawHeaders[i - 1]!.toLowerCase() === 'host')
  return hosts.length > 1 || !hosts.every(isValidHost)
}
