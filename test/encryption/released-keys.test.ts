/** The encrypted tables of version 0.7 have readable or salted partition keys, and it cannot use hidden ones. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { ofCommit, VERSION_0_7 } from '../../scripts/harness/builds.ts'
import { launchTavola, spawnTavola } from '../../scripts/harness/process.ts'
import { active, connect, create, fill, makeTable, refusal, tableRequest } from '../api/api.ts'
import { backedUp, itemsOf } from '../api/backups.ts'
import { apiHeaders, exchange } from '../api/http.ts'
import { readAll, streamsClient, withStream } from '../api/streams.ts'
import { filesWith, MARKER, newKey, writeKeys } from '../encryption/helpers.ts'
import { startTestNode } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'
import { type Region, replicate, startRegions } from '../regions/regions.ts'

const released = await ofCommit(VERSION_0_7)
test.after.always(released.remove)

const ITEMS = [1, 2, 3].map(sk => ({ pk: MARKER, sk, who: `${MARKER}${sk}` }))
const KINDS = { clear: undefined, salted: [{ Key: 'tavola:partition-keys', Value: 'hashed' }] }
const { 'X-Amz-Target': _, ...SIGNED } = apiHeaders('')

async function newKeyFile(t: ExecutionContext): Promise<string> {
  return writeKeys(join(await tempFolder(t), 'key'), newKey())
}

test('clear and salted tables open whole, are reported, and get hidden keys from a copy or a restore', async t => {
  const [encryptionKeyFile, folder] = [await newKeyFile(t), await tempFolder(t)]
  const dataDir = join(folder, 'data')
  const flags = ['--data-dir', dataDir, '--encryption-key-file', encryptionKeyFile]
  const old = await spawnTavola(flags, { main: released.main })
  t.teardown(() => old.kill('SIGKILL').then(() => {}))
  const before = connect(old.endpoint)
  const backups: Record<string, string> = {}
  for (const [name, Tags] of Object.entries(KINDS)) {
    const more = { ...withStream(), Tags }
    await create(before.db, tableRequest({ name, key: 'pk:S | sk:N', global: { owners: { key: 'who:S' } }, more }))
    await fill(before.docs, name, ITEMS.slice(0, 2))
    backups[name] = await backedUp(before.db, name)
  }
  await old.kill('SIGKILL')

  const { endpoint, close } = await startTestNode({ dataDir, encryptionKeyFile })
  t.teardown(close)
  const { db, docs } = connect(endpoint)
  const reported = async () => {
    const { text } = await exchange(endpoint, { method: 'GET', path: '/admin/cluster', headers: SIGNED })
    const problems: { reason: string; what: string }[] = JSON.parse(text).problems
    return problems.flatMap(({ reason, what }) => (reason === 'PartitionKeysReadable' ? what : [])).sort()
  }
  async function check(TableName: string, items: typeof ITEMS): Promise<void> {
    const query = (name: string, value: string, IndexName?: string) =>
      docs.query({
        TableName,
        IndexName,
        KeyConditionExpression: `${name} = :v`,
        ExpressionAttributeValues: { ':v': value },
      })
    t.deepEqual((await query('pk', MARKER)).Items, items)
    t.deepEqual((await query('who', `${MARKER}2`, 'owners')).Items, [items[1]!])
    t.is((await itemsOf(docs, TableName, 'owners')).length, items.length)
  }
  for (const TableName of Object.keys(KINDS)) {
    await fill(docs, TableName, ITEMS)
    await check(TableName, ITEMS)
    const records = await readAll(
      streamsClient(endpoint),
      (await db.describeTable({ TableName })).Table!.LatestStreamArn!,
    )
    t.deepEqual(
      records.map(({ dynamodb }) => dynamodb!.Keys!.pk),
      ITEMS.map(() => ({ S: MARKER })),
    )
    await db.restoreTableFromBackup({ BackupArn: backups[TableName], TargetTableName: `${TableName}-restored` })
    await active(db, `${TableName}-restored`)
    await check(`${TableName}-restored`, ITEMS.slice(0, 2))
  }

  const env = { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' }
  const options = ['--from', endpoint, '--to', endpoint, '--switch', '--yes', '--quiet-seconds', '1']
  const copy = launchTavola(['clear=clear-2', 'salted=salted-2', ...options], { command: ['copy'], env, cwd: folder })
  t.is((await copy.exit).code, 0, copy.stderr())
  for (const name of Object.keys(KINDS)) await check(`${name}-2`, ITEMS)
  t.deepEqual(await reported(), [
    'the partition keys of the table clear are readable in its files',
    'the partition keys of the table salted are open to guessing in its files',
  ])
  await close()
  const readable = new Set((await filesWith(dataDir)).map(path => path.split('/')[1]))
  t.is(readable.size, 2, 'only the partitions of the clear table and of its index show keys')

  const returned = launchTavola(flags, { main: released.main })
  t.teardown(() => returned.kill('SIGKILL').then(() => {}))
  t.is((await returned.exit).code, 1)
  t.regex(returned.stderr(), /newer Tavola/)
})

test('a region of version 0.7 cannot join a table with hidden keys', async t => {
  const encryptionKeyFile = await newKeyFile(t)
  const { startNode } = await import(new URL('../server/main/embedded.ts', pathToFileURL(released.main)).href)
  const { regions, close } = await startRegions(2, {
    node: name => ({ encryptionKeyFile, start: name === 'us-east-1' ? undefined : startNode }),
  })
  t.teardown(close)
  const [current, old] = regions as [Region, Region]
  const hidden = await makeTable(current.db, { key: 'pk:S' })
  t.regex(
    await refusal(replicate([current, old], hidden)),
    /which eu-west-1 cannot do until all of its processes are upgraded/,
  )
})
