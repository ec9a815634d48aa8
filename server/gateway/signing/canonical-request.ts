/** Builds the canonical request of Signature Version 4. */
import { hash } from 'node:crypto'
import type { Headers, Scope } from './signature.ts'

export type SignedRequest = {
  method: string
  /** The path and query string as sent. */
  url: string
  headers: Headers
  /** Names and values alternate, as in Node. They are needed only if a signed header is repeated. */
  rawHeaders?: string[]
  /** The bytes as sent, before decompression. */
  body: Buffer | string
}

export function canonicalHash(request: SignedRequest, scope: Scope, bodyHash: string): string {
  const text = canonicalText(request, normalizedHeaders(request), scope, bodyHash)
  return hash('sha256', Buffer.from(text, 'latin1'))
}

/** Equals `canonicalHash` if the signed headers are ASCII and need no normalization, and is much cheaper. */
export function quickCanonicalHash(request: SignedRequest, scope: Scope, bodyHash: string): string {
  return hash('sha256', canonicalText(request, request.headers, scope, bodyHash))
}

function canonicalText({ method, url }: SignedRequest, headers: Headers, scope: Scope, bodyHash: string): string {
  let text = url === '/' ? `${method}\n/\n\n` : `${method}\n${canonicalTarget(url)}\n`
  for (const name of scope.signedHeaders) text += `${name}:${headers[name] ?? ''}\n`
  return `${text}\n${scope.signedHeaderList}\n${bodyHash}`
}

function normalizedHeaders({ headers, rawHeaders }: SignedRequest): Headers {
  const raw = rawHeaders ?? Object.entries(headers).flatMap(([name, all]) => [all ?? []].flat().flatMap(v => [name, v]))
  const normalized: Record<string, string> = Object.create(null)
  for (let i = 0; i < raw.length; i += 2) {
    const name = raw[i]!.toLowerCase()
    const value = raw[i + 1]!.replaceAll(/[ \t]+/g, ' ').replaceAll(/^ | $/g, '')
    normalized[name] = name in normalized ? `${normalized[name]},${value}` : value
  }
  return normalized
}

function canonicalTarget(url: string): string {
  const [path, query] = splitOnce(url.replace(/^https?:\/\/[^/?]*/i, ''), '?')
  return `${canonicalPath(path)}\n${canonicalQuery(query)}`
}

/** The path arrives encoded and is encoded a second time, as every AWS service except S3 expects. */
function canonicalPath(path: string): string {
  const segments: string[] = []
  for (const segment of path.split('/')) {
    if (segment === '..') segments.pop()
    else if (segment !== '' && segment !== '.') segments.push(encodeBytes(segment))
  }
  return `/${segments.join('/')}${segments.length > 0 && path.endsWith('/') ? '/' : ''}`
}

function canonicalQuery(query: string): string {
  const encode = (text: string) => encodeBytes(Buffer.from(text).toString('latin1'))
  return [...new URLSearchParams(`?${query}`)]
    .filter(([name]) => name !== 'X-Amz-Signature')
    .map(([name, value]) => [encode(name), encode(value)] as const)
    .sort((a, b) => compare(a[0], b[0]) || compare(a[1], b[1]))
    .map(pair => pair.join('='))
    .join('&')
}

function encodeBytes(bytes: string): string {
  return bytes.replaceAll(/[^\w.~-]/g, byte => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`)
}

function splitOnce(text: string, separator: string): [string, string] {
  const at = text.indexOf(separator)
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)]
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}
