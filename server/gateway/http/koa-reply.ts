import { crc32 } from 'node:zlib'
import type { Context } from 'koa'
import { type Reply, reasonOf } from './message.ts'

/** Writes the response directly, because Koa would add a charset to the type and sets headers slowly. */
export function sendReply({ req, res }: Context, reply: Reply, requestId: string, now: number): void {
  const { status, type, body, headers = [] } = reply
  if (reply.closes) res.shouldKeepAlive = false
  res.writeHead(status, reasonOf(status), [
    ...['Server', 'Server', 'x-amzn-RequestId', requestId, 'x-amz-crc32', String(crc32(body))],
    ...(status === 204 || type === '' ? [] : ['Content-Type', type]),
    ...(status === 204 ? [] : ['Content-Length', String(Buffer.byteLength(body))]),
    ...headers,
    ...['Date', new Date(now).toUTCString()],
  ])
  // In a pipeline, node:http would put the head of a binary response before the queued 100 Continue.
  if (req.headers.expect !== undefined) res.flushHeaders()
  res.end(body, reply.onSent)
}
