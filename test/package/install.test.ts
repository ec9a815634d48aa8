import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { ofCommit, VERSION_0_3 } from '../../scripts/harness/builds.ts'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { until } from '../../scripts/harness/wait.ts'
import { launch } from '../../scripts/process.ts'
import { connect, makeTable } from '../api/api.ts'
import { toolEnvironment } from '../clients/tools.ts'
import { clientOf } from '../helpers/clients.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { FIRST_EXAMPLES, firstExampleOf, NOT_RUN, PAGES_FOR_USERS } from './first-examples.ts'
import { CHECKOUT, Installer } from './installer.ts'

const temp = await makeTempFolder()
const installer = new Installer(temp.path)
/** The first example of DynamoDB Local's page creates this project, and leaves the archive in it. */
const fromArchive = join(temp.path, 'from-archive')
const LOCAL_PAGE = 'docs/use/dynamodb-local.md'

/** This has the output of that example. An installation uses one core, so the one from git runs beside it. */
let firstExample: Promise<{ stdout: string }>

test.before(async () => {
  await installer.prepare()
  await mkdir(fromArchive)
  const script = firstExampleOf(LOCAL_PAGE).replace('/path/to/tavola', installer.clone)
  firstExample = installer.run(fromArchive, 'bash', '-c', `${script}\nnode --test`)
})

test.after.always(() => temp.remove())

type Start = { args?: string[]; cwd?: string; env?: NodeJS.ProcessEnv }

async function start(
  t: ExecutionContext,
  project: string,
  { args = [], cwd = project, env = installer.env }: Start = {},
) {
  const command = join(project, 'node_modules', '.bin', 'tavola')
  const { kill, prints, stdout } = launch([command, '--port', '0', ...args], { cwd, env })
  t.teardown(() => kill())
  const [endpoint] = await prints(/http:\/\/127\.0\.0\.1:\d+/, stdout)
  const stop = async () => t.deepEqual(await kill(), { code: 0, signal: null })
  return { endpoint, client: clientOf(endpoint), stop }
}

async function keepsAnItemAcrossARestart(t: ExecutionContext, project: string, env = installer.env) {
  const TableName = 'notes'
  const Item = { id: { S: 'a' }, text: { S: 'kept' } }
  const first = await start(t, project, { env })
  await first.client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  })
  await waitUntilTableExists({ client: first.client, minDelay: 1, maxWaitTime: 60 }, { TableName })
  await first.client.putItem({ TableName, Item })
  await first.stop()
  const second = await start(t, project, { env })
  t.deepEqual((await second.client.getItem({ TableName, Key: { id: Item.id } })).Item, Item)
  await servesTheConsole(t, second.endpoint)
  await second.stop()
}

/** Follows every link and import, as a browser would. */
async function servesTheConsole(t: ExecutionContext, endpoint: string) {
  const home = `${endpoint}/console/`
  const page = await (await fetch(home)).text()
  const entries = Object.entries<string>(JSON.parse(/"importmap">(.*?)</.exec(page)![1]!).imports)
  const resolve = (specifier: string, base: string) =>
    specifier[0] === '.' ? new URL(specifier, base).href : specifier
  const imports = new Map(entries.map(([specifier, url]) => [resolve(specifier, home), resolve(url, home)]))
  const urls = new Set([...page.matchAll(/(?:href|src)="(.*?)"/g)].map(([, path]) => home + path))
  for (const url of urls) {
    const response = await fetch(url)
    t.is(response.status, 200, url)
    const code = (await response.text()).replaceAll(/^\s*(\/?\*|\/\/).*/gm, '')
    for (const [, specifier] of code.matchAll(
      /(?:\bimport\(|\b(?:import|export)\b[\w\s{},*$]*?\bfrom ?)["'](.*?)["']/g,
    ))
      urls.add(imports.get(resolve(specifier!, url)) ?? resolve(specifier!, url))
  }
  for (const name of ['pages/table/settings.tsx', 'server/data/model/json.ts', 'vendor/@noble/hashes/_md.js'])
    t.true(urls.has(home + name), name)
}

/** The project has gained two commands, and no package but Tavola and RocksDB's library. */
async function isAGuest(
  t: ExecutionContext,
  project: string,
  { env, version }: { env: NodeJS.ProcessEnv; version: RegExp },
) {
  const modules = join(project, 'node_modules')
  t.deepEqual(await readdir(join(modules, '.bin')), ['kubectl-tavola', 'tavola'])
  t.deepEqual(
    (await readdir(modules)).filter(name => !/^(\.|@harperfast$)/.test(name)),
    ['tavola'],
  )
  const { exit, stdout } = launch(['npm', 'exec', '--call', 'node --version'], { cwd: project, env })
  await exit
  t.regex(stdout(), version)
}

/** The package has only some files of each library, and the project has none to fall back on. */
async function loadsEveryLibrary(t: ExecutionContext, project: string, current: Installer) {
  const lib = join(project, 'node_modules/tavola/lib')
  const pattern = `(from |import\\(|require\\(|url\\)\\()'[@a-z][^':]*'`
  const { stdout } = await current.run(lib, 'grep', '-rohE', '--exclude=console-sources.js', pattern, 'server')
  const libraries = [...new Set(stdout.match(/(?<=').*(?=')/g))]
  for (const name of ['@aws-sdk/client-s3', '@opentelemetry/sdk-node', 'etcd3', 'pino'])
    t.true(libraries.includes(name))
  const script = `for (const name of ${JSON.stringify(libraries)}) await import(name)`
  await current.run(lib, 'node', '--input-type=module', '--eval', script)
}

/** The SPDX list has exactly the libraries of the server and of the console. */
async function listsEveryLibrary(t: ExecutionContext, project: string) {
  const lib = join(project, 'node_modules/tavola/lib')
  const read = async (...path: string[]) => JSON.parse(await readFile(join(...path), 'utf8'))
  const files = await readdir(lib, { recursive: true })
  const ofServer = files.filter(file => /node_modules\/(@[^/]+\/)?[^/]+\/package\.json$/.test(file))
  const { texts } = await read(lib, 'console.json')
  const ofConsole = Object.keys(texts).flatMap(name => /^vendor\/((@[^/]+\/)?[^/]+)/.exec(name)?.[1] ?? [])
  const manifests = await Promise.all([
    ...['../package.json', ...ofServer].map(file => read(lib, file)),
    ...ofConsole.map(name => read(CHECKOUT, 'node_modules', name, 'package.json')),
  ])
  const { packages }: { packages: { name: string; versionInfo: string }[] } = await read(lib, 'sbom.spdx.json')
  t.deepEqual(
    packages.map(({ name, versionInfo }) => `${name}@${versionInfo}`).sort(),
    [...new Set(manifests.map(({ name, version }) => `${name}@${version}`))].sort(),
  )
}

/** Jobs of this size run in threads, which load compiled modules and the cipher's native code by their paths. */
async function restoresALargeBackup(t: ExecutionContext, project: string) {
  const [key, data] = [join(project, 'tavola.key'), join(project, 'encrypted')]
  await writeFile(key, randomBytes(32).toString('base64'))
  const { endpoint, stop } = await start(t, project, { args: ['--encryption-key-file', key, '--data-dir', data] })
  const { db } = connect(endpoint)
  const TableName = await makeTable(db, { key: 'id:S' })
  const items = Array.from({ length: 10 }, (_, i) => ({
    id: { S: `${i}` },
    data: { B: new Uint8Array(randomBytes(300_000)) },
  }))
  for (const Item of items) await db.putItem({ TableName, Item })
  const { BackupArn } = (await db.createBackup({ TableName, BackupName: 'large' })).BackupDetails!
  await until(
    async () => (await db.describeBackup({ BackupArn })).BackupDescription!.BackupDetails!.BackupStatus === 'AVAILABLE',
  )
  await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'restored' })
  await until(async () => (await db.describeTable({ TableName: 'restored' })).Table!.TableStatus === 'ACTIVE')
  for (const { id, data } of items) {
    const { Item } = await db.getItem({ TableName: 'restored', Key: { id } })
    t.is(Buffer.compare(Item!.data!.B!, data.B), 0)
  }
  await stop()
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
  const { client, stop } = await start(t, project, { args })
  t.deepEqual((await client.getItem({ TableName, Key: Item })).Item, Item)
  await stop()
}

test('the only dependencies are the libraries of RocksDB, in the version of their binding', async t => {
  const read = async (folder: string) => JSON.parse(await readFile(join(CHECKOUT, folder, 'package.json'), 'utf8'))
  const { dependencies, optionalDependencies } = await read('.')
  t.is(dependencies, undefined)
  t.deepEqual(optionalDependencies, (await read('node_modules/@harperfast/rocksdb-js')).optionalDependencies)
})

test('npm install from a git URL gives a working command, and the project keeps its Node 20', async t => {
  const project = await installer.install('from-git', `git+${pathToFileURL(installer.clone)}`)
  await isAGuest(t, project, { env: installer.env, version: /^v20\./ })
  await keepsAnItemAcrossARestart(t, project)
})

test(`the first example of ${LOCAL_PAGE} packs a clean clone, and gives a working command and kit`, async t => {
  const project = fromArchive
  t.regex((await firstExample).stdout, /pass 1\n.*fail 0\n/s)
  await keepsAnItemAcrossARestart(t, project)
  await convertsReleasedFiles(t, project)
  await restoresALargeBackup(t, project)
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

test('with a current Node, the archive brings no other', async t => {
  await firstExample
  const current = new Installer(temp.path, 'current')
  const archive = (await readdir(fromArchive)).find(name => name.endsWith('.tgz'))!
  const project = await current.install('current-node', join(fromArchive, archive))
  await isAGuest(t, project, { env: current.env, version: new RegExp(`^${process.version}\n`) })
  const hasOwnNode = (folder: string) => existsSync(join(folder, 'node_modules/tavola/runtime/node'))
  t.deepEqual([fromArchive, project].map(hasOwnNode), [true, false])
  // The install script has had nothing to do.
  t.false(existsSync(join(project, 'node_modules/tavola/lib/node_modules/@harperfast/rocksdb-js/build')))
  await keepsAnItemAcrossARestart(t, project, current.env)
  await loadsEveryLibrary(t, project, current)
  await listsEveryLibrary(t, project)
})

test('the first example of every page for users is run', t => {
  t.deepEqual([LOCAL_PAGE, ...NOT_RUN, ...Object.keys(FIRST_EXAMPLES)].sort(), PAGES_FOR_USERS)
})

for (const [page, { after = '', prints }] of Object.entries(FIRST_EXAMPLES))
  test(`the first example of ${page} works in an empty folder`, async t => {
    await firstExample
    // Only the project above the folder provides the command and the SDK.
    const cwd = await mkdtemp(join(fromArchive, 'example-'))
    const { endpoint } = await start(t, fromArchive, { cwd })
    const script = `${firstExampleOf(page, endpoint)}\n${after}`
    const PATH = [join(fromArchive, 'node_modules', '.bin'), installer.env.PATH].join(delimiter)
    const env = { ...toolEnvironment(endpoint), HOME: cwd, PATH }
    const { exit, stdout, stderr } = launch(['bash', '-c', script], { cwd, env })
    t.is((await exit).code, 0, stdout() + stderr())
    t.regex(stdout(), prints)
  })
