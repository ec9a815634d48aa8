/** Fetches a small document. Unlike `fetch`, it takes an agent and certificates, and follows no redirect. */
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import type { RequestOptions } from 'node:https'

type Options = Pick<RequestOptions, 'agent' | 'headers' | 'ca' | 'cert' | 'key'> & {
  /** This limits the whole request, including the response. */
  timeoutMs: number
  maxMegabytes: number
}

/**
 * Without an agent, the request has a direct connection of its own. Errors: those of the connection, a timeout, a
 * response that is too large, and any status but 200.
 */
export async function getText(url: string, { timeoutMs, maxMegabytes, ...options }: Options): Promise<string> {
  const { get } = process.getBuiltinModule(url.startsWith('https:') ? 'node:https' : 'node:http')
  const request = get(url, { agent: false, ...options, signal: AbortSignal.timeout(timeoutMs) })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  request.on('error', error => response.destroy(error))
  // The URL may contain a password, and the errors are logged.
  const { origin, pathname } = new URL(url)
  if (response.statusCode !== 200) {
    response.destroy()
    throw new Error(`${origin}${pathname} answered with HTTP ${response.statusCode}`)
  }
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of response) {
    bytes += piece.length
    if (bytes > maxMegabytes * 2 ** 20)
      throw new Error(`the response of ${origin}${pathname} is larger than ${maxMegabytes} MB`)
    pieces.push(piece)
  }
  return Buffer.concat(pieces).toString()
}
