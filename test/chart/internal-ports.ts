/** Finds out with TLS handshakes which internal ports of an installation admit a certificate. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { type Installation, NAMESPACE } from './installation.ts'

export const INTERNAL_PORTS = ['etcd:2379', 'etcd:2382', 'nats:4222', 'nats:6223', 'storage:9101']

export async function portsAdmitting({ kubernetes }: Installation, secret: Record<string, string>): Promise<string[]> {
  const admitting: string[] = []
  for (const name of INTERNAL_PORTS) {
    const [component, port] = name.split(':')
    const [pod] = await kubernetes.pods(NAMESPACE, `app.kubernetes.io/component=${component}`)
    const url = new URL(await kubernetes.reach(`${pod!.status!.podIP}:${port}`))
    const socket = connect(Number(url.port), url.hostname)
    // NATS greets its clients before the handshake.
    await once(socket, port === '4222' ? 'data' : 'connect')
    const tls = connectTls({ socket, cert: secret['tls.crt'], key: secret['tls.key'], rejectUnauthorized: false })
    tls.write(
      component === 'nats'
        ? 'PING\r\n'
        : 'GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: none\r\n\r\n',
    )
    // With TLS 1.3, a refusal follows the handshake, so only an answer shows the admission.
    const isAnswered = await new Promise(resolve => {
      for (const event of ['data', 'error', 'close']) tls.on(event, () => resolve(event === 'data'))
    })
    tls.destroy()
    if (isAnswered) admitting.push(name)
  }
  return admitting
}
