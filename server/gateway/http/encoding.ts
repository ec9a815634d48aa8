/** Compresses responses as the client's Accept-Encoding allows. */
import { promisify } from 'node:util'
import { constants, deflate, gzip } from 'node:zlib'
import Negotiator from 'negotiator'
import type { HttpRequest } from './message.ts'

type Encoding = 'gzip' | 'deflate'

/** Smaller bodies are sent as they are. */
const MIN_COMPRESSED_BYTES = 4096
const FAST = { level: constants.Z_BEST_SPEED }

/** Returns the encoding for a response body, or undefined to send it as it is. */
export function responseEncoding({ headers, rawHeaders }: HttpRequest, body: string | Buffer): Encoding | undefined {
  if (headers['accept-encoding'] === undefined || Buffer.byteLength(body) <= MIN_COMPRESSED_BYTES) return undefined
  // Node joins repeated headers, but DynamoDB reads only the first.
  const first = rawHeaders.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === 'accept-encoding')
  return chooseEncoding(rawHeaders[first + 1]!)
}

export function compress(body: string | Buffer, encoding: Encoding): Promise<Buffer> {
  return promisify(encoding === 'gzip' ? gzip : deflate)(body, FAST)
}

/** Chooses the supported encoding with the highest weight. Among equal weights, the first in the header wins. */
export function chooseEncoding(acceptEncoding: string): Encoding | undefined {
  // The library would accept weights above 1, which HTTP does not allow.
  const header = acceptEncoding
    .toLowerCase()
    .replace(/q=([^,;]*)/g, (all, weight) => (Number(weight) <= 1 ? all : 'q=0'))
  const best = new Negotiator({ headers: { 'accept-encoding': header } }).encoding(['gzip', 'deflate', 'identity'])
  return best === 'gzip' || best === 'deflate' ? best : undefined
}
