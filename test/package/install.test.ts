import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { ofCommit, VERSION_0_3 } from '../../scripts/harness/builds.ts'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { launch } from '../../scripts/process.ts'
import { connect, makeTable } from '../api/api.ts'
import { clientOf } from '../helpers/clients.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { CHECKOUT, Installer } from './installer.ts'

const temp = await makeTempFolder()
const installer = new Installer(temp.path)
const { env } = installer

test.before(() => installer.prepare())

test.after.always(() => temp.remove())

async function start(t: ExecutionContext, project: string, ...args: string[]) {
  const command = join(project, 'node_modules', '.bin', 'tavola')
  const { kill, prints, stdout } = launch([command, '--port', '0', ...args], { cwd: project, env })
  t.teardown(() => kill())
  const [endpoint] = await prints(/http:\/\/127\.0\.0\.1:\d+/, stdout)
  const stop = async () => t.deepEqual(await kill(), { code: 0, signal: null })
  return { endpoint, client: clientOf(endpoint), stop }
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

/** The thread of a conversion loads compiled modules by their paths. */
async function convertsReleasedFiles(t: ExecutionContext, project: string) {
  const build = await ofCommit(VERSION_0_3)
  t.teardown(build.remove)
  const args = ['--data-dir', join(project, 'released')]
  const released = await spawnTavola(args, build)
  t.teardown(() => released.kill())
  const { db } = connect(released.endpoint)
  const TableName = await makeTable(db, { key: 'id:S' })
  const Item = { id: { S: 'a' } }
  await db.putItem({ TableName, Item })
  await released.kill()
  const { client, stop } = await start(t, project, ...args)
  t.deepEqual((await client.getItem({ TableName, Key: Item })).Item, Item)
  await stop()
}

test.serial('npm install from a git URL gives a working command', async t => {
  await keepsAnItemAcrossARestart(t, await installer.install('from-git', `git+${pathToFileURL(installer.clone)}`))
})

test.serial('npm pack in a clean clone gives a working command and kit', async t => {
  const project = await installer.install('from-archive', await installer.pack())
  await keepsAnItemAcrossARestart(t, project)
  await convertsReleasedFiles(t, project)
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
