/** A client that sends any bytes to the port. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { until } from '../../../scripts/harness/wait.ts'
import { loginOf } from './site.ts'

export class RawClient {
  readonly socket: Socket
  readonly closed: Promise<void>
  text = ''
  #requests = 0

  /** Without a user, it does not log in. */
  static async open(port: number, user?: string, localAddress?: string): Promise<RawClient> {
    const client = new RawClient(connect({ host: '127.0.0.1', port, localAddress }))
    await once(client.socket, 'connect')
    if (user === undefined) return client
    client.socket.write(`CONNECT ${JSON.stringify({ ...loginOf(user), headers: true })}\r\nSUB inbox.* 1\r\nPING\r\n`)
    await client.receives(/PONG|-ERR/)
    return client
  }

  private constructor(socket: Socket) {
    this.socket = socket
    this.closed = new Promise(resolve => socket.once('close', () => resolve()))
    // The port may reset a connection that is still sending.
    socket.on('error', () => {}).on('data', chunk => (this.text += chunk.toString('latin1')))
  }

  receives(pattern: RegExp): Promise<RegExpExecArray> {
    return until(() => pattern.exec(this.text))
  }

  publish(subject: string, body: object | string, reply = ''): void {
    const text = typeof body === 'string' ? body : JSON.stringify(body)
    this.socket.write(`PUB ${subject} ${reply} ${Buffer.byteLength(text)}\r\n${text}\r\n`)
  }

  /** Returns the first line of the answer, which is its JSON or its status. */
  async ask(subject: string, body: object | string = ''): Promise<string> {
    const reply = `inbox.${++this.#requests}`
    this.publish(subject, body, reply)
    return (await this.receives(new RegExp(`MSG ${reply} 1 [\\d ]+\\r\\n(.*)\\r\\n`)))[1]!
  }
}
