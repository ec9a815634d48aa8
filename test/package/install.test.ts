/** Installs the package outside the checkout with Node 20 on the PATH, and uses its command and its kit for tests. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'
import { DynamoDB, waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { makeTempFolder } from '../helpers/temp.ts'
import { CHECKOUT, Installer } from './installer.ts'

const temp = await makeTempFolder()
const installer = new Installer(temp.path)
const { env } = installer

test.before(() => installer.prepare())

test.after.always(() => temp.remove())

async function start(t: ExecutionContext, project: string, ...args: string[]) {
  const command = join(project, 'node_modules', '.bin', 'tavola')
  const child = spawn(command, ['--port', '0', ...args], { cwd: project, env, stdio: ['ignore', 'pipe', 'inherit'] })
  const exit = once(child, 'exit')
  t.teardown(() => void child.kill())
  for await (const line of createInterface(child.stdout)) {
    const endpoint = /http:\/\/127\.0\.0\.1:\d+/.exec(line)?.[0]
    if (endpoint === undefined) continue
    const credentials = { accessKeyId: 'local', secretAccessKey: 'local' }
    const stop = async () => {
      child.kill()
      t.deepEqual(await exit, [0, null])
    }
    return { endpoint, client: new DynamoDB({ endpoint, region: 'us-east-1', credentials }), stop }
  }
  throw new Error('The installed command ended before it served.')
}

async function keepsAnItemAcrossARestart(t: ExecutionContext, project: string) {
  const TableName = 'notes'
  const Item = { id: { S: 'a' }, text: { S: 'kept' } }
  const first = await start(t, project)
  await first.client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  })
  await waitUntilTableExists({ client: first.client, minDelay: 1, maxWaitTime: 60 }, { TableName })
  await first.client.putItem({ TableName, Item })
  await first.stop()
  const second = await start(t, project)
  t.deepEqual((await second.client.getItem({ TableName, Key: { id: Item.id } })).Item, Item)
  const page = await (await fetch(`${second.endpoint}/console/`)).text()
  const { imports } = JSON.parse(/"importmap">(.*?)</.exec(page)![1]!)
  t.is(imports['../server/data/model/json.ts'], './server/data/model/json.js')
  for (const file of ['main.tsx', 'model/values.ts', ...Object.values(imports)]) {
    const response = await fetch(`${second.endpoint}/console/${file}`)
    t.is(response.status, 200, await response.text())
  }
  await second.stop()
}

test.serial('npm install from a git URL gives a working command', async t => {
  await keepsAnItemAcrossARestart(t, await installer.install('from-git', `git+${pathToFileURL(installer.clone)}`))
})

test.serial('npm pack in a clean clone gives a working command and kit', async t => {
  const project = await installer.install('from-archive', await installer.pack())
  await keepsAnItemAcrossARestart(t, project)
  const seed = JSON.stringify(join(CHECKOUT, 'docs/examples/testing/seed'))
  const use = `startTavola({ seed: ${seed} }).then(tavola => tavola.reset().then(() => console.log(tavola.endpoint)))`
  for (const [type, load] of [
    ['module', "import { startTavola } from 'tavola/testing'"],
    ['commonjs', "const { startTavola } = require('tavola/testing')"],
  ]) {
    const { stdout } = await installer.run(project, 'node', `--input-type=${type}`, '--eval', `${load}\n${use}`)
    t.regex(stdout, /^http:\/\/127\.0\.0\.1:\d+\n$/)
  }
})
