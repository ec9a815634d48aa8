/**
 * Answers `kubectl exec` for all nodes, without standard input or a terminal. From Kubernetes 1.36, the API server passes
 * the WebSocket on to a node that declares EXEC_FEATURE.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'

export const EXEC_FEATURE = 'ExtendWebSocketsToKubelet'
export const KUBELET_PORT = 10250

export type Exec = { namespace: string; pod: string; container: string; command: string[] }
/** Returns undefined if the container does not run. */
type Start = (exec: Exec) => Promise<ChildProcessWithoutNullStreams | undefined>

/** RFC 6455 defines this suffix and the frames. */
const KEY_SUFFIX = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'
const [BINARY, CLOSE, PONG] = [0x82, 0x88, 0x8a]
const [OUTPUT, ERRORS, STATUS] = [1, 2, 3]
/** The length of a frame up to this size fits into its second byte. */
const SHORT_FRAME = 125
const NORMAL_CLOSURE = Buffer.from([0x03, 0xe8])

/** `control` is the folder with the API server's certificate. The API server does not verify that of a node. */
export async function serveExec(address: string, control: string, start: Start): Promise<void> {
  const [cert, key] = await Promise.all(['crt', 'key'].map(kind => readFile(join(control, `apiserver.${kind}`))))
  const server = createServer({ cert, key }, (_, response) => response.writeHead(404).end())
  server.on('upgrade', async ({ url, headers }, socket) => {
    socket.on('error', () => {})
    const { pathname, searchParams } = new URL(url!, 'https://kubelet')
    const [, verb, namespace = '', pod = '', container = ''] = pathname.split('/')
    const child =
      verb === 'exec' && (await start({ namespace, pod, container, command: searchParams.getAll('command') }))
    if (!child) return void socket.end('HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n')
    const accept = hash('sha1', headers['sec-websocket-key'] + KEY_SUFFIX, 'base64')
    socket.write(
      'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
        `Sec-WebSocket-Accept: ${accept}\r\nSec-WebSocket-Protocol: v5.channel.k8s.io\r\n\r\n`,
    )
    await relay(child, socket)
  })
  await once(server.listen(KUBELET_PORT, address), 'listening')
}

async function relay(child: ChildProcessWithoutNullStreams, socket: Duplex): Promise<void> {
  const frame = (kind: number, bytes: Buffer) =>
    socket.writable && socket.write(Buffer.concat([Buffer.from([kind, bytes.length]), bytes]))
  const send = (channel: number) => (bytes: Buffer) => {
    for (let from = 0; from < bytes.length; from += SHORT_FRAME - 1)
      frame(BINARY, Buffer.concat([Buffer.from([channel]), bytes.subarray(from, from + SHORT_FRAME - 1)]))
  }
  // Without standard input, the client sends only pings.
  socket.on('data', () => frame(PONG, Buffer.alloc(0)))
  child.stdin.end()
  child.stdout.on('data', send(OUTPUT))
  child.stderr.on('data', send(ERRORS))
  const [code] = await once(child, 'close')
  const details = { causes: [{ reason: 'ExitCode', message: String(code ?? 137) }] }
  const status = code === 0 ? { status: 'Success' } : { status: 'Failure', reason: 'NonZeroExitCode', details }
  send(STATUS)(Buffer.from(JSON.stringify(status)))
  frame(CLOSE, NORMAL_CLOSURE)
  socket.end()
}
