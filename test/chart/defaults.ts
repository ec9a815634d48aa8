/** Tests the protections of a new installation. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { waitFor } from '../../scripts/harness/wait.ts'
import { type Installation, KEYS, NAMESPACE, RELEASE, SERVICE } from './installation.ts'
import { runAsServer, runInPod } from './script-pod.ts'

export function testDefaults(tavola: () => Installation): void {
  test.serial('the first two steps of the notes run without a pause, and write and read an item', async t => {
    const { kubernetes } = tavola()
    const { stdout: notes } = await kubernetes.helm(['get', 'notes', RELEASE, '--namespace', NAMESPACE])
    const steps = [...notes.split(/^3\. /m)[0]!.matchAll(/^ +(kubectl|helm) (.*)$/gm)]
    t.is(steps.length, 4)
    t.regex(steps.at(-1)![0], /helm .* test /)
    for (const [, program, line] of steps)
      await kubernetes[program as 'kubectl' | 'helm'](line!.replaceAll("'", '').split(' '))
    await tavola().rolledOut()
  })

  test.serial('the first key works over HTTPS, and other keys do not', async t => {
    await t.notThrowsAsync(new DynamoDB(await tavola().clientConfig()).listTables())
    const db = new DynamoDB(await tavola().clientConfig({ ...(await tavola().key()), secretAccessKey: 'wrong' }))
    await t.throwsAsync(db.listTables(), { name: 'InvalidSignatureException' })
  })

  test.serial('the console has its own HTTPS port', async t => {
    const url = await tavola().kubernetes.reach(`${SERVICE}.${NAMESPACE}:8001`)
    t.regex((await tavola().get(`${url.replace('http:', 'https:')}/console/`)).body, /<html/)
  })

  test.serial('capacity is enforced, and no volume has an item in plain text', async t => {
    const provisionedThroughput = { readCapacityUnits: 1, writeCapacityUnits: 1 }
    await tavola().apply('Table', `${NAMESPACE}/small`, { ...KEYS, billingMode: 'PROVISIONED', provisionedThroughput })
    await tavola().condition('Table', `${NAMESPACE}/small`)
    const db = new DynamoDB({ ...(await tavola().clientConfig()), maxAttempts: 1 })
    const put = (count: number) =>
      db.putItem({ TableName: 'small', Item: { id: { S: `${count}` }, text: { S: 'classified'.repeat(count) } } })
    await put(1)
    await t.throwsAsync(
      waitFor('a write is throttled', async () => !(await put(20_000))),
      { name: 'ProvisionedThroughputExceededException' },
    )
    const search = (word: string) =>
      promisify(execFile)('grep', ['-rlF', word, join(tavola().kubernetes.folder, 'disks')])
    await t.notThrowsAsync(search('small'), 'table names are not encrypted')
    await t.throwsAsync(search('classified'), { code: 1 })
  })

  test.serial('etcd, NATS and storage nodes refuse clients without a certificate', async t => {
    const [storage] = await tavola().kubernetes.pods(NAMESPACE, 'app.kubernetes.io/component=storage')
    const script = `
      import { once } from 'node:events'
      import { connect } from 'node:net'
      const outcome = attempt => attempt.then(() => 'served', error => (error.cause ?? error).code ?? error.message)
      process.env.NODE_TLS_REJECT_UNAUTHORIZED = '0'
      for (const host of ['${SERVICE}-etcd:2379', '${SERVICE}-etcd:2382', '${storage!.status!.podIP}:9101'])
        for (const scheme of ['http', 'https']) console.log(await outcome(fetch(scheme + '://' + host + '/version')))
      const [greeting] = await once(connect(4222, '${SERVICE}-nats'), 'data')
      const { tls_required, tls_verify } = JSON.parse(greeting.subarray('INFO'.length))
      console.log(tls_required && tls_verify ? 'certificate required' : 'served')
      process.exit()`
    const output = await runInPod(tavola(), `${NAMESPACE}/anonymous`, script)
    t.is(output.split('\n').length, 7)
    t.notRegex(output, /served|ENOTFOUND|ECONNREFUSED/)
  })

  test.serial("the monitoring port of NATS shows its streams only to the installation's certificate", async t => {
    const { pods, reach } = tavola().kubernetes
    const [nats] = await pods(NAMESPACE, 'app.kubernetes.io/component=nats')
    const ask = async (path: string, secret: Record<string, string> = {}) => {
      const url = (await reach(`${nats!.status!.podIP}:8223`)).replace('http:', 'https:') + path
      const options = { cert: secret['tls.crt'], key: secret['tls.key'], rejectUnauthorized: false, agent: false }
      const [response] = (await once(get(url, options), 'response')) as [IncomingMessage]
      return `${response.statusCode} ${await text(response)}`
    }
    const streams = '/jsz?streams=true'
    t.regex(await ask(streams, await tavola().secret(`${SERVICE}-tls`)), /^200 .*-log-/s)
    t.is(await ask(streams, await tavola().secret(`${SERVICE}-https`)), '403 ')
    t.deepEqual(
      [await ask(streams), await ask('/healthz?details=true'), await ask('/healthz')],
      ['403 ', '403 ', '200 '],
    )

    // This is the client of the storage nodes, with their variables.
    const script = `
      import { NatsMonitors } from '/app/server/ports/nats/monitors.ts'
      const { TAVOLA_NATS_MONITORS: urls, TAVOLA_TLS_CA: caFile, TAVOLA_TLS_CERT: certFile, TAVOLA_TLS_KEY: keyFile } = process.env
      const monitors = new NatsMonitors(urls.split(','), 30000, undefined, { caFile, certFile, keyFile })
      await monitors.read()
      const plain = await fetch('http://${nats!.status!.podIP}:8222/jsz').then(() => 'served', error => error.cause.code)
      console.log(monitors.zones.join(), plain)`
    const exec = ['exec', 'default-pool-0', '-n', NAMESPACE, '--', 'node', '--input-type=module', '-e', script]
    t.is((await tavola().kubernetes.kubectl(exec)).stdout.trim(), 'zone-1,zone-2,zone-3 ECONNREFUSED')
  })

  test.serial('commands work with the environment of a server pod', async t => {
    for (const name of ['status', 'top']) t.regex(await runAsServer(tavola(), name, name), /small/)
    const diagnostics = await runAsServer(tavola(), 'support', 'support')
    t.regex(diagnostics, /small/)
    const { token } = await tavola().secret(`${SERVICE}-metrics`)
    const { key } = await tavola().secret(`${SERVICE}-encryption`)
    for (const secret of ['classified', 'PRIVATE KEY', token!, key!, (await tavola().key()).secretAccessKey])
      t.false(diagnostics.includes(secret), secret)
  })
}
