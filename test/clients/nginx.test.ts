/** The example in docs/operate/proxies.md runs in a real nginx. Only its addresses and paths are replaced. */

import { readFile } from 'node:fs/promises'
import { Agent } from 'node:https'
import type { ExecutionContext } from 'ava'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { untilSuccess } from '../../scripts/harness/wait.ts'
import { keyOf, policyOf, tableOf, writeCredentials } from '../api/access.ts'
import { create } from '../api/api.ts'
import { issue } from '../helpers/certificates.ts'
import { clientOf } from '../helpers/clients.ts'
import { startNginx } from '../helpers/nginx.ts'
import { startTestNode } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'

async function startProxy(t: ExecutionContext, folder: string, upstream: string) {
  const [port, { ca, certificate, key }] = await Promise.all([freePorts(1), issue(folder, 'proxy')])
  t.teardown(
    await startNginx(folder, 'nginx', [
      ['127.0.0.1:8000', new URL(upstream).host],
      ['listen 8443', `listen 127.0.0.1:${port}`],
      ['/etc/tavola/tls.crt', certificate],
      ['/etc/tavola/tls.key', key],
    ]),
  )
  return { endpoint: `https://127.0.0.1:${port}`, ca: await readFile(ca) }
}

test("signatures, large batches and the client's address and protocol pass through nginx", async t => {
  const folder = await tempFolder(t)
  const credentials = await writeCredentials(folder, {
    secure: { policy: policyOf({ Condition: { Bool: { 'aws:SecureTransport': true } } }) },
    remote: { sourceNetworks: ['192.0.2.0/24'] },
  })
  const node = await startTestNode({ inMemory: true, credentials, trustedProxies: ['127.0.0.1'] })
  t.teardown(node.close)
  const { endpoint, ca } = await startProxy(t, folder, node.endpoint)
  const client = (user: string) => {
    const requestHandler = { httpsAgent: new Agent({ ca }) }
    return clientOf(endpoint, { credentials: keyOf(user), requestHandler })
  }
  const db = client('secure')
  await untilSuccess(() => db.listTables({}), 30_000)
  await create(db, tableOf('orders'))

  const items = Array.from({ length: 25 }, (_, n) => ({ pk: { S: `${n}` }, data: { B: new Uint8Array(400_000) } }))
  await db.batchWriteItem({ RequestItems: { orders: items.map(Item => ({ PutRequest: { Item } })) } })
  t.deepEqual((await db.getItem({ TableName: 'orders', Key: { pk: { S: '24' } } })).Item, items[24])

  const remote = client('remote')
  remote.middlewareStack.add(
    next => args => {
      Object.assign((args.request as { headers: object }).headers, { 'x-forwarded-for': '192.0.2.1' })
      return next(args)
    },
    { step: 'deserialize' },
  )
  await t.throwsAsync(remote.listTables({}), { name: 'AccessDeniedException' })
})
