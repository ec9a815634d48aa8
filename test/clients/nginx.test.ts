/** The example in docs/operate/proxies.md runs in a real nginx. Only its addresses and paths are replaced. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { Agent } from 'node:https'
import { join } from 'node:path'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import type { ExecutionContext } from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { keyOf, policyOf, tableOf, writeCredentials } from '../api/access.ts'
import { create } from '../api/api.ts'
import { until } from '../encryption/helpers.ts'
import { issue } from '../helpers/certificates.ts'
import { missingDebianTools } from '../helpers/debian-tools.ts'
import { startTestNode } from '../helpers/node.ts'
import { testUnless } from '../helpers/skipping.ts'
import { tempFolder } from '../helpers/temp.ts'

const test = testUnless(missingDebianTools('proxy'))

async function startNginx(t: ExecutionContext, folder: string, upstream: string) {
  const page = await readFile(new URL('../../docs/operate/proxies.md', import.meta.url), 'utf8')
  const [port, { ca, certificate, key }] = await Promise.all([freePorts(1), issue(folder, 'proxy')])
  let example = /```nginx\n(.*?)```/s.exec(page)![1]!
  for (const [written, used] of [
    ['127.0.0.1:8000', new URL(upstream).host],
    ['listen 8443', `listen 127.0.0.1:${port}`],
    ['/etc/tavola/tls.crt', certificate],
    ['/etc/tavola/tls.key', key],
  ] as const) {
    if (!example.includes(written)) throw new Error(`the example lacks ${written}`)
    example = example.replace(written, used)
  }
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${name};`)
  const main = 'daemon off; master_process off; pid nginx.pid; events {}'
  await writeFile(join(folder, 'nginx.conf'), `${main}\nhttp { access_log off; ${paths.join(' ')}\n${example}}\n`)
  const nginx = spawn('/usr/sbin/nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr'], { stdio: 'inherit' })
  const ended = once(nginx, 'exit')
  t.teardown(async () => {
    nginx.kill()
    await ended
  })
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
  const { endpoint, ca } = await startNginx(t, folder, node.endpoint)
  const client = (user: string) => {
    const requestHandler = { httpsAgent: new Agent({ ca }) }
    return new DynamoDB({ endpoint, region: 'us-east-1', credentials: keyOf(user), maxAttempts: 1, requestHandler })
  }
  const db = client('secure')
  await until(() => db.listTables({}), 30_000)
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
