/**
 * Connects a caller to one process of a storage node through the node's only port. The caller sends a zero byte and the
 * number of the process, and waits for one byte from it. This precedes TLS, because a TLS session cannot be handed over.
 */
import { connect, type Server, type Socket } from 'node:net'

/** Neither HTTP nor TLS starts with this byte. */
const PREFACE = 0
const FIRST_BYTE_MS = 10_000

/** Takes over a socket that asks for a process. */
export type Divert = (process: number, socket: Socket) => void

/** Returns the address of an additional process of the node at `address`. */
export function processAddress(address: string, process: number): string {
  return `${address}/${process}`
}

/** Begins a TCP connection to a node's port. Without a preface, its main process answers. */
export function connectToNode(url: URL): Socket {
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80))
  return connect({ host: url.hostname.replaceAll(/[[\]]/g, ''), port })
}

/** Connects to a `processAddress`. `ready` is called once, when the handshake can begin or has become impossible. */
export function connectToProcess(
  url: URL,
  timeoutMs: number,
  ready: (error: Error | null, socket: Socket) => void,
): void {
  const socket = connectToNode(url).setTimeout(timeoutMs)
  let failure = new Error('the process does not answer')
  const closed = () => ready(failure, socket)
  socket.on('error', error => (failure = error)).once('close', closed)
  socket.once('timeout', () => socket.destroy())
  socket.once('data', () => ready(null, socket.setTimeout(0).off('close', closed)))
  socket.write(Buffer.of(PREFACE, Number(url.pathname.slice(1))))
}

/** Lets the caller continue. No other process may have the socket open any more, or it could read the handshake. */
export function confirmPreface(socket: Socket): void {
  socket.write(Buffer.of(PREFACE))
}

/** Makes the server pass connections with a preface to `divert`. Returns the sockets that have sent nothing yet. */
export function divertPrefaces(server: Server, divert: Divert): ReadonlySet<Socket> {
  const listeners = server.listeners('connection')
  const silent = new Set<Socket>()
  server.removeAllListeners('connection').on('connection', socket => {
    const destroy = () => socket.destroy()
    silent.add(socket)
    socket.setTimeout(FIRST_BYTE_MS, destroy).on('error', destroy).once('end', destroy)
    socket.once('close', () => silent.delete(socket))
    socket.once('data', (bytes: Buffer) => {
      silent.delete(socket)
      socket.setTimeout(0, destroy).off('end', destroy)
      if (bytes[0] === PREFACE) return bytes.length === 2 ? divert(bytes[1]!, socket) : destroy()
      socket.pause().unshift(bytes)
      for (const listener of listeners) listener.call(server, socket)
      process.nextTick(() => socket.resume())
    })
  })
  return silent
}
