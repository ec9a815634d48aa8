import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import test from 'ava'
import { getText } from '../../../server/base/network/get-text.ts'

test('a response must be successful, within the limit and complete', async t => {
  const server = createServer(({ url }, response) => {
    if (url === '/missing') response.writeHead(404).end('no')
    else if (url === '/stalled') response.write('x')
    else response.end('ü'.repeat(2 ** 19) + (url === '/large' ? 'x' : ''))
  }).listen(0, '127.0.0.1')
  t.teardown(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const get = (path: string, timeoutMs = 60_000) =>
    getText(`http://user:hush@${host}${path}`, { timeoutMs, maxMegabytes: 1 })
  t.true((await get('/')) === 'ü'.repeat(2 ** 19))
  await t.throwsAsync(get('/large'), { message: `the response of http://${host}/large is larger than 1 MB` })
  await t.throwsAsync(get('/missing'), { message: `http://${host}/missing answered with HTTP 404` })
  await t.throwsAsync(get('/stalled', 100), { name: 'AbortError' })
})
