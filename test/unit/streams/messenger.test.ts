/** NATS requests to a server that never answers. */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { NatsLink } from '../../../server/ports/nats/link.ts'
import { NatsMessenger } from '../../../server/services/triggers/call/nats-messenger.ts'

async function muteServer(t: ExecutionContext, port = 0) {
  const sockets = new Set<Socket>()
  const server = createServer(socket => {
    sockets.add(socket.on('error', () => {}))
    socket.write('INFO {"server_id":"mute","version":"2.12.3","headers":true,"max_payload":1000000,"proto":1}\r\n')
    socket.on('data', data => data.includes('PING\r\n') && socket.write('PONG\r\n'))
  })
  const stop = () => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
  t.teardown(stop)
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return { port: (server.address() as AddressInfo).port, stop }
}

test('a request without a connection fails without a timeout', async t => {
  const { port, stop } = await muteServer(t)
  const link = new NatsLink({ servers: [`nats://127.0.0.1:${port}`] }, systemClock)
  t.teardown(() => link.close())
  const messenger = new NatsMessenger(link)
  const reason = () =>
    messenger.ask('subject', '', {}, 50).then(
      () => 'an answer',
      (error: Error) => error.name,
    )
  t.is(await reason(), 'Error')
  await link.opened()
  t.is(await reason(), 'TimeoutError')
  stop()
  await until(() => !link.isUp)
  t.is(await reason(), 'Error')
  await muteServer(t, port)
  await until(() => link.isUp)
  t.is(await reason(), 'TimeoutError')
})
