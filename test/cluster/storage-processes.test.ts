/** A storage node with two real processes, and its data folder. */

import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { binariesHere } from '../../scripts/cluster/binaries.ts'
import { EtcdCluster } from '../../scripts/cluster/etcd.ts'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { clusterMetadata } from '../../scripts/harness/cluster-metadata.ts'
import { launchTavola, spawnTavola } from '../../scripts/harness/process.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { LEADERS, NODES } from '../../server/ports/metadata/keys.ts'
import { connect, makeTable, refusal } from '../api/api.ts'
import { tempFolder } from '../helpers/temp.ts'

async function startEtcd(t: ExecutionContext) {
  t.timeout(180_000)
  const folder = await tempFolder(t)
  const etcd = new EtcdCluster({ binary: binariesHere().etcd, folder, port: await freePorts(2), members: 1 })
  t.teardown(() => etcd.stop('SIGKILL'))
  await etcd.start()
  const metadata = clusterMetadata(etcd.urls)
  t.teardown(() => metadata.close())
  const start = async (...command: string[]) => {
    const common = [`--etcd=${etcd.urls}`, '--port=0', `--data-dir=${join(folder, command[0]!)}`]
    const started = await spawnTavola(common, { command })
    t.teardown(() => started.kill('SIGKILL'))
    return started
  }
  return { folder, etcd, metadata, start }
}

test.serial('a crashed storage process is replaced, and no acknowledged write is lost', async t => {
  const { metadata, start } = await startEtcd(t)
  const storage = await start(
    'storage',
    '--node=one',
    '--log=etcd',
    '--rpc-port=0',
    '--processes=2',
    '--log-level=info',
  )
  const { db, docs } = connect((await start('server', '--processes=1', '--partitions=4')).endpoint)
  const TableName = 'Shared'
  await makeTable(db, { name: TableName, key: 'pk:N' })

  const acknowledged: number[] = []
  let isWriting = true
  t.teardown(() => void (isWriting = false))
  const writing = (async () => {
    for (let pk = 0; isWriting; pk++, await sleep(20))
      if ((await refusal(docs.put({ TableName, Item: { pk } }))) === 'done') acknowledged.push(pk)
  })()
  // Each process leads under its own lease.
  const leases = async () => new Set((await metadata.list(LEADERS)).map(({ value }) => JSON.parse(value).lease))
  const children = () => [...storage.stderr().matchAll(/"child":(\d+),"msg":"a storage process has started"/g)]
  t.is(await eventually(async () => (await leases()).size, 2), 2)
  const before = await leases()
  process.kill(Number(children()[0]![1]), 'SIGKILL')
  t.true(await eventually(async () => (await leases()).difference(before).size > 0, true))
  t.is(await eventually(async () => children().length, 2), 2)
  const count = acknowledged.length
  t.true(await eventually(async () => acknowledged.length > count + 10, true))
  isWriting = false
  await writing

  const missing = async () => {
    const page = await docs.scan({ TableName, ConsistentRead: true }).catch(() => undefined)
    return acknowledged.filter(pk => !page?.Items?.some(item => item.pk === pk))
  }
  t.deepEqual(await eventually(missing, []), [])
  t.deepEqual(await storage.kill(), { code: 0, signal: null })
})

test.serial('a data folder serves one node at a time, and stays with its name', async t => {
  const { folder, etcd, metadata, start } = await startEtcd(t)
  const dataDir = join(folder, 'storage')
  const node = (name: string) => ['storage', `--node=${name}`, '--log=etcd', '--rpc-port=0']
  const refuses = async (command: string[], message: RegExp) => {
    const flags = ['--port=0', `--data-dir=${dataDir}`, ...(command.length > 0 ? [`--etcd=${etcd.urls}`] : [])]
    const launched = launchTavola(flags, { command })
    const { code } = await Promise.race([launched.exit, launched.ready.then(() => launched.kill())])
    t.is(code, 1)
    t.regex(launched.stderr(), message)
  }
  const first = await start(...node('one'), '--processes=2', '--log-level=info')
  const { db, docs } = connect((await start('server', '--processes=1')).endpoint)
  await makeTable(db, { name: 'Kept', key: 'pk:N' })

  const registered = await metadata.list(NODES)
  for (const command of [node('one'), node('two'), []])
    await refuses(command, /is in use: another Tavola process is running on it/)
  t.deepEqual(await metadata.list(NODES), registered)
  await docs.put({ TableName: 'Kept', Item: { pk: 1 } })

  const child = Number(/"child":(\d+),"msg":"a storage process has started"/.exec(first.stderr())![1])
  process.kill(child, 'SIGSTOP')
  // The output ends only with the child.
  const killed = first.kill('SIGKILL')
  try {
    await eventually(async () => (await metadata.list(NODES)).length, 0)
    await refuses(node('one'), /is in use: an additional process of an earlier storage node is still running/)
  } finally {
    process.kill(child, 'SIGKILL')
  }
  await killed
  await refuses(node('two'), /holds the partitions of the node one, not of two/)

  // A folder of an earlier version has no name, and a wrong one must not stick to it.
  await rm(join(dataDir, 'node'))
  await (await start(...node('two'))).kill()
  await start(...node('one'))
  t.is(await readFile(join(dataDir, 'node'), 'utf8'), 'one\n')
  const read = () =>
    docs.get({ TableName: 'Kept', Key: { pk: 1 }, ConsistentRead: true }).then(({ Item }) => Item, String)
  t.deepEqual(await eventually(read, { pk: 1 }), { pk: 1 })
})
