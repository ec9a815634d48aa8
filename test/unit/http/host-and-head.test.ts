/** The rules of RFC 9110 and RFC 9112 for the Host header and for HEAD, on the API port and on the status ports. */
import { once } from 'node:events'
import { type AddressInfo, connect } from 'node:net'
import test, { type ExecutionContext } from 'ava'
import { createServer } from '../../../server/gateway/http/server.ts'
import { createStatusApp } from '../../../server/gateway/http/status.ts'
import { requestText, start } from './harness.ts'

const VALID = ['a', 'A_b.example.:8000', '10.0.0.1:80', '[::1]:8000', '[fe80::1%25eth0]', 'caf%C3%A9', 'a:']
const INVALID = ['a b', 'a/b', 'user@a', 'a:b', 'a:1:2', '::1', '[::1', '[1.2]', 'a%zz', '<a>', 'é', 'a?b', 'http://a']
const REPEATED = ['a\r\nHost: a', 'a\r\nhOST: b']

async function startStatusPort(t: ExecutionContext): Promise<number> {
  const server = createServer(createStatusApp({ ready: () => true, metrics: async () => 'up 1\n' }))
  await once(server.node.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => server.close(1000))
  return (server.node.address() as AddressInfo).port
}

const page = (line: string, host = 'x') => `${line} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`

async function exchange(port: number, text: string): Promise<string> {
  const socket = connect(port, '127.0.0.1').setEncoding('latin1')
  socket.write(text)
  return (await socket.toArray()).join('')
}

test('a repeated or invalid Host gets the status 400 on every path', async t => {
  const [lean, koa, statusPort] = [await start(t), await start(t, { koaOnly: true }), await startStatusPort(t)]
  for (const host of [...VALID, ...INVALID, ...REPEATED]) {
    const call = requestText('Empty').replace('Host: x', `Host: ${host}`) + page('GET /healthz')
    const answers = [
      await exchange(lean.port, call),
      await exchange(koa.port, call),
      await exchange(statusPort, page('GET /healthz', host)),
    ]
    for (const answer of answers) t.is(answer.slice(9, 12), VALID.includes(host) ? '200' : '400', host)
  }
})

test('HTTP/1.0 needs no Host', async t => {
  t.regex(await exchange((await start(t)).port, 'GET /healthz HTTP/1.0\r\n\r\n'), /^HTTP\/1\.1 200 /)
})

test('HEAD gets the status and the length of GET, without a body', async t => {
  for (const port of [(await start(t)).port, await startStatusPort(t)])
    for (const path of ['/healthz', '/readyz', '/metrics']) {
      const body = (await exchange(port, page(`GET ${path}`))).split('\r\n\r\n')[1]!
      const answer = await exchange(port, page(`HEAD ${path}`))
      t.regex(answer, new RegExp(`^HTTP/1.1 200 .*Content-Length: ${body.length}\r\n.*\r\n\r\n$`, 's'), path)
    }
})
