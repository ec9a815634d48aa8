/** A proxy in front of an S3 server. It holds chosen requests, so that the jobs that sent them cannot end. */
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { pipeline } from 'node:stream'

/** A request is named like `GET /bucket/key`. */
export type Matcher = (request: string) => boolean

export type Gate = {
  url: string
  /**
   * Passes the first request that matches, and never answers the later ones. The result tells whether
   * one of them has arrived.
   */
  hold(matches: Matcher): () => boolean
  /** Passes all new requests. */
  open(): void
  close(): void
}

export async function startGate(upstream: string): Promise<Gate> {
  let holds: { matches: Matcher; seen: number }[] = []
  const server = createServer((incoming, response) => {
    const { method, url, headers } = incoming
    const hold = holds.find(({ matches }) => matches(`${method} ${url}`))
    if (hold && ++hold.seen > 1) return
    // If either side is killed, the other one sees a broken connection.
    const breakOff = (error?: Error | null) => error && response.destroy()
    const outgoing = request(upstream + url, { method, headers }, answer =>
      pipeline(answer, response.writeHead(answer.statusCode!, answer.headers), breakOff),
    )
    pipeline(incoming, outgoing.on('error', breakOff), breakOff)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    hold(matches) {
      const hold = { matches, seen: 0 }
      holds.push(hold)
      return () => hold.seen > 1
    },
    open() {
      holds = []
    },
    close: () => server.close().closeAllConnections(),
  }
}
