/** Partition keys at rest. The suite `roles` also runs the API's tests on such tables. */
import { join } from 'node:path'
import type { StreamViewType } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { eventually, untilSuccess } from '../../scripts/harness/wait.ts'
import { FLOOR } from '../../server/cluster/state/protocol.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { RUNNERS, TABLE_KEYS, TABLES } from '../../server/ports/metadata/keys.ts'
import { active, connect, create, fill, refusal, tableRequest } from '../api/api.ts'
import { backedUp, itemsOf } from '../api/backups.ts'
import { readAll, streamsClient } from '../api/streams.ts'
import { makeCluster } from '../helpers/in-process-cluster.ts'
import { startTestNode } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'
import { filesWith, MARKER, newKey, writeKeys } from './helpers.ts'

const TableName = 'people'
const Tags = [{ Key: 'tavola:partition-keys', Value: 'hashed' }]
const ITEMS = [1, 2, 3].map(sk => ({ pk: MARKER, sk, who: `${MARKER}${sk}` }))
const PEOPLE = { name: TableName, key: 'pk:S | sk:N', global: { owners: { key: 'who:S' } } }

async function newSite(t: ExecutionContext) {
  const [folder, key] = [await tempFolder(t), newKey()]
  const options = { encryptionKeyFile: await writeKeys(join(folder, 'key'), key), encryptionCheckSeconds: 0.1 }
  const dataDir = join(folder, 'data')
  async function start() {
    const node = await startTestNode({ ...options, dataDir })
    t.teardown(node.close)
    return { ...node, ...connect(node.endpoint) }
  }
  return { key, options, dataDir, start }
}

for (const StreamViewType of ['KEYS_ONLY', 'NEW_IMAGE', 'OLD_IMAGE', 'NEW_AND_OLD_IMAGES'] as StreamViewType[])
  test(`a stream of ${StreamViewType} has the keys after a rotation and a restart, and no file has them`, async t => {
    const { key, options, dataDir, start } = await newSite(t)
    const first = await start()
    const more = { StreamSpecification: { StreamEnabled: true, StreamViewType }, SSESpecification: { Enabled: true } }
    await create(first.db, tableRequest({ ...PEOPLE, more }))
    const Key = { pk: MARKER, sk: 1 }
    await first.docs.put({ TableName, Item: { ...ITEMS[0], large: 'x'.repeat(5000) } })
    await first.docs.transactWrite({ TransactItems: [{ Put: { TableName, Item: ITEMS[0] } }] })
    await first.docs.delete({ TableName, Key })
    await first.docs.put({ TableName, Item: ITEMS[0] })
    const describe = async () => (await first.db.describeTable({ TableName })).Table!
    await writeKeys(options.encryptionKeyFile, newKey(), key)
    for (const status of ['UPDATING', 'ENABLED'])
      await eventually(async () => (await describe()).SSEDescription!.Status, status)
    const arn = (await describe()).LatestStreamArn!
    await first.close()
    t.deepEqual(await filesWith(dataDir), [])

    const { docs, endpoint } = await start()
    t.deepEqual((await docs.get({ TableName, Key })).Item, ITEMS[0])
    const records = await readAll(streamsClient(endpoint), arn)
    t.deepEqual(
      records.map(({ eventName, dynamodb }) => [eventName, dynamodb!.Keys]),
      ['INSERT', 'MODIFY', 'REMOVE', 'INSERT'].map(name => [name, { pk: { S: MARKER }, sk: { N: '1' } }]),
    )
  })

test('a restored table hides its keys after its source is gone', async t => {
  const { dataDir, start } = await newSite(t)
  const first = await start()
  await create(first.db, tableRequest({ ...PEOPLE, more: { Tags } }))
  await fill(first.docs, TableName, ITEMS)
  const BackupArn = await backedUp(first.db, TableName)
  await first.db.deleteTable({ TableName })
  await first.close()
  const { db, docs, close } = await start()
  await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'restored' })
  await active(db, 'restored')
  const query = {
    TableName: 'restored',
    KeyConditionExpression: 'pk = :v',
    ExpressionAttributeValues: { ':v': MARKER },
  }
  t.deepEqual((await docs.query({ ...query, ExclusiveStartKey: { pk: MARKER, sk: 1 } })).Items, ITEMS.slice(1))
  const Statement = `SELECT * FROM restored.owners WHERE who = '${MARKER}2'`
  t.deepEqual((await docs.executeStatement({ Statement })).Items, [ITEMS[1]!])
  await close()
  t.deepEqual(await filesWith(dataDir), [])
})

test('no encrypted table is created while a process below the floor is live', async t => {
  const { options } = await newSite(t)
  const world = makeCluster()
  t.teardown(world.close)
  const old = { key: `${RUNNERS}old`, value: JSON.stringify({ protocol: FLOOR.revision - 1 }) }
  await world.storage('one', options)
  const { db } = connect((await world.server({ ...options, replicas: 1 })).endpoint)
  await world.metadata.commit({ guards: [], puts: [old] })
  t.regex(await refusal(db.createTable(tableRequest(PEOPLE))), /cannot be encrypted while a version before/)
  await world.metadata.commit({ guards: [], deletes: [old.key] })
  await create(db, tableRequest({ ...PEOPLE, name: 'later' }))
  const tables = (await world.metadata.list(TABLES)).map(({ value }) => JSON.parse(value) as TableRecord)
  t.deepEqual(
    tables.map(({ name, keySecretId }) => [name, keySecretId !== undefined]),
    [['later', true]],
  )
})

test('a server loads the secret before any request needs it, and never serves a table without it', async t => {
  const { options } = await newSite(t)
  const world = makeCluster()
  t.teardown(world.close)
  await world.storage('one', options)
  const first = connect((await world.server({ ...options, replicas: 1 })).endpoint)
  const own = (await newSite(t)).options.encryptionKeyFile
  const stranger = connect((await world.server({ ...options, encryptionKeyFile: own })).endpoint)
  const idle = connect((await world.server(options)).endpoint)
  await create(first.db, tableRequest(PEOPLE))
  await fill(first.docs, TableName, ITEMS)
  const Key = { pk: MARKER, sk: 1 }
  t.regex(
    await refusal(stranger.docs.get({ TableName, Key })),
    /^InternalServerError: The encryption key is unavailable/,
  )

  await untilSuccess(() => idle.db.describeTable({ TableName }))
  const { get } = world.metadata
  world.metadata.get = function (key) {
    return key.startsWith(TABLE_KEYS) ? Promise.reject(new Error('an outage')) : get.call(this, key)
  }
  t.deepEqual(await itemsOf(idle.docs, TableName), ITEMS)
})
