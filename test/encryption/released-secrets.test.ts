/** The secrets that version 0.7 has stored in clear text are encrypted, in a cluster and in a single process. */
import { spawnSync } from 'node:child_process'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CreateEventSourceMappingCommand, LambdaClient, ListEventSourceMappingsCommand } from '@aws-sdk/client-lambda'
import test, { type ExecutionContext } from 'ava'
import { binariesHere } from '../../scripts/cluster/binaries.ts'
import { EtcdCluster } from '../../scripts/cluster/etcd.ts'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { type Build, ofCommit, own, VERSION_0_7 } from '../../scripts/harness/builds.ts'
import { clusterMetadata } from '../../scripts/harness/cluster-metadata.ts'
import { launchTavola } from '../../scripts/harness/process.ts'
import { until, untilSuccess } from '../../scripts/harness/wait.ts'
import { operatorCredentials } from '../../server/gateway/access/accounts.ts'
import { sendSigned } from '../../server/gateway/http/signed-client.ts'
import { isCiphertext, isSecret } from '../../server/ports/encryption/secrets.ts'
import { PROBLEMS, SECRETS } from '../../server/ports/metadata/keys.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import { makeTable } from '../api/api.ts'
import { withStream } from '../api/streams.ts'
import { filesWith, MARKER, newKey, writeKeys } from '../encryption/helpers.ts'
import { clientConfig, clientOf } from '../helpers/clients.ts'
import { Receiver } from '../helpers/receiver.ts'
import { tempFolder } from '../helpers/temp.ts'

const KEY = { accessKeyId: 'app', secretAccessKey: 'the-secret-of-the-file' }
const LIMIT_MS = 90_000

const release = await ofCommit(VERSION_0_7)
test.after.always(() => release.remove())

/** Returns the options of a secured server, and the calls of an application that uses `endpoint`. */
async function secured(t: ExecutionContext, endpoint: string) {
  t.timeout(400_000)
  const [folder, receiver] = [await tempFolder(t), await Receiver.start()]
  t.teardown(() => receiver.close())
  const [keyFile, credentials] = [await writeKeys(join(folder, 'key'), newKey()), join(folder, 'keys.json')]
  await writeFile(credentials, JSON.stringify({ accessKeys: [KEY] }))
  const config = () => clientConfig(endpoint, { credentials: { ...KEY }, maxAttempts: 5 })
  const [db, lambda] = [clientOf(endpoint, config()), new LambdaClient(config())]
  const state = { TableName: '', EventSourceArn: '', items: 0 }
  const urlOf = (name: string) => `${receiver.url.replace('//', `//user:${MARKER}@`)}/${name}/${MARKER}?t=${MARKER}`
  const addTrigger = (name: string) => {
    const input = { ...state, FunctionName: urlOf(name), StartingPosition: 'TRIM_HORIZON' as const }
    const command = new CreateEventSourceMappingCommand({
      ...input,
      DestinationConfig: { OnFailure: { Destination: urlOf('failures') } },
    })
    // The SDK does not know Tavola's extension.
    command.middlewareStack.add(
      next => args => {
        const request = args.request as { body: Uint8Array | string }
        request.body = JSON.stringify({
          ...JSON.parse(new TextDecoder().decode(request.body as Uint8Array)),
          Signing: { Secret: MARKER },
        })
        return next(args)
      },
      { step: 'build', priority: 'high' },
    )
    return lambda.send(command)
  }
  return {
    folder,
    encryption: `--encryption-key-file=${keyFile}`,
    access: [`--credentials=${credentials}`, '--trigger-hosts=127.0.0.1'],
    state,
    addTrigger,
    /** Creates a table with a trigger, and returns the credentials of a session. */
    async begin() {
      state.TableName = await makeTable(db, { key: 'pk:N', more: withStream() })
      state.EventSourceArn = (await db.describeTable(state)).Table!.LatestStreamArn!
      await addTrigger('first')
      const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
      const request = {
        method: 'POST',
        url: `${endpoint}/`,
        headers,
        body: 'Action=GetSessionToken&Version=2011-06-15',
      }
      const signer = { credentials: KEY, region: 'us-east-1', service: 'sts', now: Date.now() }
      const xml = String((await sendSigned(request, signer, {})).body)
      const read = (name: string) => new RegExp(`<${name}>(.*?)<`).exec(xml)![1]!
      return {
        accessKeyId: read('AccessKeyId'),
        secretAccessKey: read('SecretAccessKey'),
        sessionToken: read('SessionToken'),
      }
    },
    /** Writes an item with each key, and waits until the trigger has delivered it. */
    async works(...keys: (typeof KEY)[]) {
      for (const credentials of keys) {
        const Item = { pk: { N: String(++state.items) } }
        const client = clientOf(endpoint, { credentials: { ...credentials } })
        await untilSuccess(() => client.putItem({ TableName: state.TableName, Item }), LIMIT_MS)
      }
      const isDelivered = ({ path, body }: { path: string; body: string }) =>
        path.startsWith(`/first/${MARKER}`) && body.includes(`{"N":"${state.items}"}`)
      await until(() => receiver.received.some(isDelivered), LIMIT_MS)
      const { EventSourceMappings } = await lambda.send(new ListEventSourceMappingsCommand({}))
      t.true(EventSourceMappings!.some(({ FunctionArn }) => FunctionArn === urlOf('first')))
    },
  }
}

function launch(t: ExecutionContext, { main }: Build, command: string[]) {
  const launched = launchTavola([], { main, command })
  t.teardown(() => launched.kill('SIGKILL'))
  return launched
}

async function start(t: ExecutionContext, build: Build, command: string[]) {
  const launched = launch(t, build, command)
  await launched.ready
  return launched
}

/** Returns the keys of the records that show a secret. */
async function readable(metadata: Metadata): Promise<string[]> {
  return (await metadata.list('')).flatMap(({ key, value }) =>
    (key + value).includes(MARKER) || (isSecret(key) && !isCiphertext(value)) ? key : [],
  )
}

test('a single process encrypts its secrets, and erases their clear text from its file', async t => {
  const port = await freePorts(1)
  const app = await secured(t, `http://127.0.0.1:${port}`)
  const data = join(app.folder, 'data')
  const options = [`--port=${port}`, `--data-dir=${data}`, ...app.access]
  const old = await start(t, release, [...options, app.encryption])
  const session = await app.begin()
  await app.works(session)
  await old.kill('SIGKILL')
  t.notDeepEqual(await filesWith(data), [])

  const current = await start(t, own, [...options, app.encryption])
  await app.works(session)
  // Files can vanish during a search.
  await untilSuccess(async () => (await filesWith(data)).length === 0, LIMIT_MS)
  await t.throwsAsync(app.addTrigger('first'), { name: 'ResourceConflictException' })
  await app.addTrigger('second')
  await current.kill('SIGKILL')
  t.deepEqual(await filesWith(data), [])
})

test('a cluster keeps its secrets through an upgrade with a stop, and the loss of etcd', async t => {
  const port = await freePorts(8)
  const app = await secured(t, `http://127.0.0.1:${port}`)
  const [etcd, logs] = ['etcd', 'logs'].map(
    (name, i) =>
      new EtcdCluster({
        binary: binariesHere().etcd,
        folder: join(app.folder, name),
        port: port + 4 + 2 * i,
        members: 1,
      }),
  ) as [EtcdCluster, EtcdCluster]
  t.teardown(async () => void (await Promise.all([etcd.stop('SIGKILL'), logs.stop('SIGKILL')])))
  await Promise.all([etcd.start(), logs.start()])
  const metadata = clusterMetadata(etcd.urls)
  t.teardown(() => metadata.close())
  const cluster = [`--etcd=${etcd.urls}`, app.encryption]
  const common = (role: string) => [role, ...cluster, `--data-dir=${join(app.folder, role)}`, '--processes=1']
  const server = [...common('server'), `--port=${port}`, '--replicas=1', ...app.access]
  const node = ['--node=one', '--log=etcd', `--log-etcd=${logs.urls}`, `--rpc-port=${port + 2}`]
  const storage = [...common('storage'), `--port=${port + 1}`, ...node]
  const running = new Map<string[], ReturnType<typeof launch>>()
  const run = async (command: string[], build: Build) => running.set(command, await start(t, build, command))
  const problems = async () => (await metadata.list(`${PROBLEMS}Encryption`)).map(({ value }) => value).join()
  await Promise.all([run(storage, release), run(server, release)])
  const keys = [await app.begin(), await operatorCredentials(metadata)]
  const sessionSecret = JSON.parse((await metadata.get(`${SECRETS}sessions`))!.value)

  await Promise.all([...running.values()].map(each => each.kill('SIGTERM')))
  await Promise.all([run(storage, own), run(server, own)])
  await until(async () => (await readable(metadata)).length === 0 && (await problems()) === '', LIMIT_MS)
  await app.works(...keys)
  const sql = (...more: string[]) => {
    const args = [own.main, 'sql', `--api=http://127.0.0.1:${port}`, `--etcd=${etcd.urls}`, ...more]
    return spawnSync(process.execPath, args, { input: `SELECT * FROM "${app.state.TableName}"\n`, encoding: 'utf8' })
  }
  t.regex(sql(app.encryption).stdout, /pk/)
  t.regex(sql().stderr, /administrator key in etcd cannot be decrypted/)
  const further = [...server, `--port=${port + 3}`]
  const keyless = further.filter(word => word !== app.encryption)
  await t.throwsAsync(launch(t, own, keyless).ready, { message: /secrets in the metadata.*--encryption-key-file/ })

  const disk = etcd.disk(etcd.members[0]!)
  await etcd.stop('SIGKILL')
  await rm(disk, { recursive: true })
  await etcd.start()
  const recover = launch(t, own, ['recover', '--yes', ...cluster])
  await until(() => recover.hasEnded(), LIMIT_MS)
  t.is(recover.child.exitCode, 0, recover.stderr())
  await app.works(...keys)
  await Promise.all([...running.values()].map(each => each.kill('SIGKILL')))
  for (const secret of [MARKER, sessionSecret, keys[1]!.secretAccessKey])
    for (const folder of [disk, join(app.folder, 'storage'), join(app.folder, 'server')])
      t.deepEqual(await filesWith(folder, secret), [])
})
