/** Compresses responses as the client's Accept-Encoding allows. */
import { promisify } from 'node:util'
import { constants, deflate, gzip } from 'node:zlib'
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
  const weights = weightsOf(acceptEncoding)
  let best: Encoding | undefined
  let bestWeight = 0
  for (const [listed, weight] of weights) {
    const name = listed === '*' ? ['gzip', 'deflate'].find(other => !weights.has(other)) : listed
    if (weight <= bestWeight || (name !== 'gzip' && name !== 'deflate' && name !== 'identity')) continue
    best = name === 'identity' ? undefined : name
    bestWeight = weight
  }
  return best
}

function weightsOf(acceptEncoding: string): Map<string, number> {
  const weights = new Map<string, number>()
  for (const choice of acceptEncoding.toLowerCase().split(',')) {
    const [name, ...parameters] = choice.split(';').map(part => part.trim())
    const quality = parameters.find(parameter => parameter.startsWith('q='))
    const weight = quality === undefined ? 1 : Number(quality.slice(2))
    weights.set(name!, weight > 0 && weight <= 1 ? weight : 0)
  }
  return weights
}
