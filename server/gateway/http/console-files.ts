/** Serves the files of the web console. Each one is compiled and compressed on its first request and kept in memory. */
import { hash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { extname } from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { transform } from 'sucrase'
import { findSources } from './console-sources.ts'
import { type HttpRequest, NOT_FOUND, type Reply } from './message.ts'

type ServedFile = { type: string; text: string; gzipped: Buffer; etag: string; headers: string[] }

const SCRIPT = 'text/javascript; charset=utf-8'
const TYPES: Record<string, string> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.js': SCRIPT,
  '.mjs': SCRIPT,
  '.ts': SCRIPT,
  '.tsx': SCRIPT,
}

const HEADERS = Object.entries({
  'Cache-Control': 'no-cache',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Referrer-Policy': 'no-referrer',
  Vary: 'Accept-Encoding',
  'X-Content-Type-Options': 'nosniff',
}).flat()

/** Requests are looked up in this list, so a URL never becomes a path. */
const { paths, imports } = await findSources()
const IMPORT_MAP = JSON.stringify({ imports })
const cache = new Map<string, Promise<ServedFile>>()

export async function fileReply(request: HttpRequest, name: string): Promise<Reply> {
  const path = paths.get(name || 'index.html')
  if (path === undefined || !(extname(path) in TYPES)) return NOT_FOUND
  const { type, text, gzipped, etag, headers } = await cached(path)
  if (request.headers['if-none-match'] === etag) return { status: 304, type, body: '', headers }
  const acceptsGzip = /\bgzip\b(?!;\s*q=0(\.0*)?\s*(,|$))/.test(request.headers['accept-encoding'] ?? '')
  if (!acceptsGzip) return { status: 200, type, body: text, headers }
  return { status: 200, type, body: gzipped, headers: [...headers, 'Content-Encoding', 'gzip'] }
}

function cached(path: string): Promise<ServedFile> {
  let file = cache.get(path)
  if (!file) {
    cache.set(path, (file = load(path)))
    // The request gets the error, and the next one tries again.
    file.catch(() => cache.delete(path))
  }
  return file
}

async function load(path: string): Promise<ServedFile> {
  const extension = extname(path)
  const text = forBrowser(await readFile(path, 'utf8'), extension)
  const etag = `W/"${hash('sha256', text, 'base64url')}"`
  const policy = extension === '.html' ? ['Content-Security-Policy', securityPolicy()] : []
  const headers = [...HEADERS, ...policy, 'ETag', etag]
  return { type: TYPES[extension]!, text, gzipped: await promisify(gzip)(text), etag, headers }
}

function forBrowser(source: string, extension: string): string {
  if (extension.startsWith('.ts')) return compile(source, extension === '.tsx')
  if (extension === '.html')
    return source.replace('<!-- import map -->', `<script type="importmap">${IMPORT_MAP}</script>`)
  // Libraries expect a bundler to replace this.
  return source.replaceAll(/\bprocess\.env\.NODE_ENV\b/g, '"production"')
}

function compile(source: string, hasJsx: boolean): string {
  return transform(source, {
    transforms: hasJsx ? ['typescript', 'jsx'] : ['typescript'],
    jsxRuntime: 'automatic',
    jsxImportSource: 'preact',
    production: true,
    disableESTransforms: true,
  }).code
}

/** The import map is the only inline script. Trusted Types make the browser refuse to parse any string as HTML. */
function securityPolicy(): string {
  return [
    "default-src 'none'",
    `script-src 'self' 'sha256-${hash('sha256', IMPORT_MAP, 'base64')}'`,
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join('; ')
}
