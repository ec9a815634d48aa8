/**
 * Parses the head of an ordinary API request. It accepts a narrow subset of HTTP/1.1 that has only one reading, and it
 * refuses nothing: node:http decides about everything else. So the two cannot disagree about where a request ends.
 */
import { isValidHost } from '../host.ts'
import { MAX_BODY_BYTES, MAX_HEADER_BYTES } from '../limits.ts'

export type Head = {
  headers: Record<string, string>
  rawHeaders: string[]
  /** The number of bytes up to and including the empty line. */
  length: number
  bodyLength: number
}

const REQUEST_LINE = 'POST / HTTP/1.1\r\n'
const END_OF_HEAD = Buffer.from('\r\n\r\n')
const MAX_HEAD_BYTES = MAX_HEADER_BYTES / 2
const MAX_HEADERS = 64

/** Each character has one possible role in these expressions, so they take linear time. */
const COMPLETE = /^POST \/ HTTP\/1\.1\r\n(?:[A-Za-z0-9-]+:[ -~]*\r\n)+$/
const PARTIAL = /^POST \/ HTTP\/1\.1\r\n(?:[A-Za-z0-9-]+:[ -~]*\r\n)*(?:[A-Za-z0-9-]+(?::[ -~]*\r?)?|\r)?$/
const CONTENT_LENGTH = /^(?:0|[1-9]\d{0,7})$/

/** These headers change the framing, the body or the connection, or node:http represents them specially. */
const UNUSUAL = new Set([
  'transfer-encoding',
  'content-encoding',
  'expect',
  'upgrade',
  'proxy-connection',
  'set-cookie',
])

/** Lower-case header names by their spelling. A string that is reused is a much faster property key. */
const names = new Map<string, string>()
const MAX_CACHED_NAMES = 256

export function parseHead(bytes: Buffer): Head | 'incomplete' | 'unusual' {
  const end = bytes.indexOf(END_OF_HEAD)
  if (end < 0) return mayBecomeOrdinary(bytes) ? 'incomplete' : 'unusual'
  const length = end + END_OF_HEAD.length
  if (length > MAX_HEAD_BYTES) return 'unusual'
  const text = bytes.toString('latin1', 0, end + 2)
  const head: Head = { headers: {}, rawHeaders: [], length, bodyLength: 0 }
  if (!COMPLETE.test(text) || !readHeaders(text, head)) return 'unusual'
  const { host, connection, 'content-length': declared = '' } = head.headers
  if (!host || !isValidHost(host) || !CONTENT_LENGTH.test(declared)) return 'unusual'
  if (connection !== undefined && connection.toLowerCase() !== 'keep-alive') return 'unusual'
  head.bodyLength = Number(declared)
  return head.bodyLength > MAX_BODY_BYTES ? 'unusual' : head
}

function mayBecomeOrdinary(bytes: Buffer): boolean {
  if (bytes.length >= MAX_HEAD_BYTES) return false
  const text = bytes.toString('latin1')
  return REQUEST_LINE.startsWith(text) || PARTIAL.test(text)
}

/** Returns false if a header is unusual or repeated, or if there are too many. */
function readHeaders(text: string, { headers, rawHeaders }: Head): boolean {
  for (let start = REQUEST_LINE.length; start < text.length; ) {
    const colon = text.indexOf(':', start)
    const end = text.indexOf('\r', colon)
    const spelling = text.slice(start, colon)
    const name = names.get(spelling) ?? ordinaryName(spelling)
    if (name === undefined || headers[name] !== undefined) return false
    const value = text.slice(colon + 1, end).trim()
    headers[name] = value
    if (rawHeaders.push(spelling, value) > 2 * MAX_HEADERS) return false
    start = end + 2
  }
  return true
}

function ordinaryName(spelling: string): string | undefined {
  const name = spelling.toLowerCase()
  if (UNUSUAL.has(name)) return undefined
  if (names.size === MAX_CACHED_NAMES) names.clear()
  names.set(spelling, name)
  return name
}
