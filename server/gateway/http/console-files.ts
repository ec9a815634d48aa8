/** Serves the files of the web console. Each one is read and compressed on its first request and kept in memory. */
import { hash } from 'node:crypto'
import { extname } from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { readBundle } from './console-bundle.ts'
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

/** A checkout compiles the console's sources. The npm package, whose server is JavaScript, has them compiled. */
const { files, imports } =
  extname(import.meta.url) === '.ts' ? await (await import('./console-sources.ts')).findSources() : await readBundle()
const IMPORT_MAP = JSON.stringify({ imports })
const cache = new Map<string, Promise<ServedFile>>()

/** Names are looked up in a list, so a URL never becomes a path. */
export async function fileReply(request: HttpRequest, requested: string): Promise<Reply> {
  const name = requested || 'index.html'
  if (!files.has(name) || !(extname(name) in TYPES)) return NOT_FOUND
  const { type, text, gzipped, etag, headers } = await cached(name)
  if (request.headers['if-none-match'] === etag) return { status: 304, type, body: '', headers }
  const acceptsGzip = /\bgzip\b(?!;\s*q=0(\.0*)?\s*(,|$))/.test(request.headers['accept-encoding'] ?? '')
  if (!acceptsGzip) return { status: 200, type, body: text, headers }
  return { status: 200, type, body: gzipped, headers: [...headers, 'Content-Encoding', 'gzip'] }
}

function cached(name: string): Promise<ServedFile> {
  let file = cache.get(name)
  if (!file) {
    cache.set(name, (file = load(name)))
    // The request gets the error, and the next one tries again.
    file.catch(() => cache.delete(name))
  }
  return file
}

async function load(name: string): Promise<ServedFile> {
  const extension = extname(name)
  const source = await files.get(name)!()
  const text =
    extension === '.html'
      ? source.replace('<!-- import map -->', `<script type="importmap">${IMPORT_MAP}</script>`)
      : source
  const etag = `W/"${hash('sha256', text, 'base64url')}"`
  const policy = extension === '.html' ? ['Content-Security-Policy', securityPolicy()] : []
  const headers = [...HEADERS, ...policy, 'ETag', etag]
  return { type: TYPES[extension]!, text, gzipped: await promisify(gzip)(text), etag, headers }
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
