/** The documented client settings. */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { DynamoDB, type DynamoDBClientConfig } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { startOwnApi } from '../api/api.ts'

test('the documented JavaScript client recovers from a connection that never answers', async t => {
  const { node } = await startOwnApi(t)
  const sockets: Socket[] = []
  const proxy = createServer(socket => {
    const isFirst = sockets.push(socket.on('error', () => {})) === 1
    if (!isFirst)
      socket.pipe(connect(Number(new URL(node.endpoint).port), '127.0.0.1').on('error', () => {})).pipe(socket)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    proxy.close()
    for (const socket of sockets) socket.destroy()
  })
  const page = await readFile(new URL('../../docs/use/timeouts.md', import.meta.url), 'utf8')
  const settings: DynamoDBClientConfig = new Function(`return ${/new DynamoDB(\(.*?^\}\))/ms.exec(page)![1]}`)()
  const db = new DynamoDB({
    ...settings,
    endpoint: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    region: 'us-east-1',
    credentials: { accessKeyId: 'test', secretAccessKey: 'secret' },
  })
  const { TableNames, $metadata } = await db.listTables({})
  t.deepEqual(TableNames, [])
  t.true($metadata.attempts! > 1)
})
