/** Encryption as users see it, on a server with real files. */

import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { untilSuccess } from '../../scripts/harness/wait.ts'
import { FatalError } from '../../server/base/fatal-error.ts'
import { silent } from '../../server/base/logger.ts'
import { systemRandom } from '../../server/base/random.ts'
import { ITEM_PREFIX } from '../../server/engine/store/tables/definitions.ts'
import { endOf } from '../../server/engine/store/tables/keys.ts'
import { TABLE_KEYS } from '../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../server/ports/metadata/local/local.ts'
import { active, connect, create, drop, fill, refusal, type TableSpec, tableRequest } from '../api/api.ts'
import { protect } from '../api/backups.ts'
import { shardsOf, streamsClient, withStream } from '../api/streams.ts'
import { makeCluster } from '../helpers/in-process-cluster.ts'
import { startTestNode, type TestNodeOptions } from '../helpers/node.ts'
import { rocksEngine } from '../helpers/stores.ts'
import { replaceFolder, tempFolder } from '../helpers/temp.ts'
import { filesIn, filesWith, MARKER, newKey, writeKeys } from './helpers.ts'

const TableName = 'secrets'
const SSE = { SSESpecification: { Enabled: true } }
const INACCESSIBLE = 'INACCESSIBLE_ENCRYPTION_CREDENTIALS'
const ARN = 'arn:aws:kms:us-east-1:123456789012:key/'
const itemOf = (n: number) => ({ pk: 'a', sk: n, rank: -n, secret: MARKER.repeat(n % 50 === 0 ? 1000 : 3) })

type Site = { dataDir: string; keyFile: string; key: string; t: ExecutionContext }

async function newSite(t: ExecutionContext): Promise<Site> {
  const [folder, key] = [await tempFolder(t), newKey()]
  return { dataDir: join(folder, 'data'), keyFile: await writeKeys(join(folder, 'key'), key), key, t }
}

async function start({ dataDir, keyFile, t }: Site, options: TestNodeOptions = {}) {
  const errors: string[] = []
  const logger = { ...silent, error: ({ err }: { err?: Error }) => void errors.push(String(err?.message)) }
  const settings = { dataDir, logger, partitions: 1, encryptionKeyFile: keyFile, encryptionCheckSeconds: 0.1 }
  const node = await startTestNode({ ...settings, ...options })
  t.teardown(node.close)
  const { db, docs } = connect(node.endpoint)
  const describe = async () => (await db.describeTable({ TableName })).Table!
  return {
    ...{ db, docs, endpoint: node.endpoint, errors, describe, close: node.close },
    create: (spec: Partial<TableSpec> = {}) =>
      create(db, tableRequest({ name: TableName, key: 'pk:S | sk:N', more: SSE, ...spec })),
    put: (n: number) => docs.put({ TableName, Item: itemOf(n) }),
    get: async (sk: number) => (await docs.get({ TableName, Key: { pk: 'a', sk } })).Item,
    scan: async (name = TableName, IndexName?: string) => (await docs.scan({ TableName: name, IndexName })).Items,
    becomes: (status: string) => untilSuccess(async () => (await describe()).TableStatus === status),
    keyBecomes: (status: string) => untilSuccess(async () => (await describe()).SSEDescription!.Status === status),
    async backUp() {
      const { BackupArn } = (await db.createBackup({ TableName, BackupName: 'backup' })).BackupDetails!
      const status = async () => (await db.describeBackup({ BackupArn })).BackupDescription!.BackupDetails!.BackupStatus
      await untilSuccess(async () => (await status()) === 'AVAILABLE')
      return BackupArn!
    },
    async restore(BackupArn: string) {
      await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'restored' })
      await active(db, 'restored')
      return this.scan('restored')
    },
  }
}

async function partitionFolder({ dataDir }: Site): Promise<string> {
  const [partition] = await readdir(join(dataDir, 'partitions'))
  return join(dataDir, 'partitions', partition!)
}

/** Returns the names and contents of the partition's files. */
async function partitionFiles(site: Site): Promise<string[]> {
  const paths = (await filesIn(await partitionFolder(site))).sort()
  return Promise.all(paths.map(async path => `${path} ${await readFile(path, 'base64')}`))
}

test('existing items, deleted items, logs and backups are encrypted in the background', async t => {
  const site = await newSite(t)
  const plain = await start(site, { encryptionKeyFile: undefined })
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' as const }
  const indexes = { local: { local: { key: 'pk:S | rank:N' } }, global: { global: { key: 'rank:N' } } }
  await plain.create({ ...indexes, more: { ...SSE, StreamSpecification } })
  const items = Array.from({ length: 300 }, (_, n) => itemOf(n))
  await fill(plain.docs, TableName, items)
  await plain.docs.delete({ TableName, Key: { pk: 'a', sk: items.shift()!.sk } })
  const [backup, backedUp] = [await plain.backUp(), [...items]]
  await plain.close()
  t.deepEqual(new Set((await filesWith(site.dataDir)).map(path => path.split('/')[0])).size, 3)

  const server = await start(site)
  await untilSuccess(async () => {
    items.push(itemOf(items.length + 1))
    await server.put(items.length).catch(error => t.fail(error.message))
    return (await server.describe()).SSEDescription!.Status === 'ENABLED'
  })
  // Closing would remove the write-ahead logs.
  t.deepEqual(await filesWith(site.dataDir), [])
  t.deepEqual(await server.scan(), items)
  t.deepEqual(await server.scan(TableName, 'local'), items.toReversed())
  t.is((await server.scan(TableName, 'global'))!.length, items.length)
  t.deepEqual(await server.restore(backup), backedUp)
  t.deepEqual(server.errors, [])
})

test('after a rotation, the new key alone restores the backup of a deleted table', async t => {
  const site = await newSite(t)
  const before = await start(site)
  await before.create()
  await before.put(1)
  const backup = await before.backUp()
  const rows = (await filesIn(site.dataDir)).find(path => path.includes('/rows-'))!
  const [stored, next] = [await readFile(rows), newKey()]
  await writeKeys(site.keyFile, next, site.key)
  await untilSuccess(async () => !stored.equals(await readFile(rows)))
  await before.keyBecomes('ENABLED')
  await before.close()

  await writeKeys(site.keyFile, next)
  const after = await start(site)
  t.deepEqual(await after.get(1), itemOf(1))
  await drop(after.db, TableName)
  t.deepEqual(await after.restore(backup), [itemOf(1)])

  const bytes = await readFile(rows)
  bytes[bytes.length - 20]! ^= 1
  await writeFile(rows, bytes)
  const restoring = after.db.restoreTableFromBackup({ BackupArn: backup, TargetTableName: 'again' })
  t.regex(await refusal(restoring), /is damaged: .*authentication failed/)
})

test('a rotation finishes while the archived parent of a split is kept for its stream', async t => {
  const site = await newSite(t)
  const before = await start(site, { splitBytes: 50_000 })
  const streams = streamsClient(before.endpoint)
  t.teardown(() => streams.destroy())
  await before.create({ more: { ...SSE, ...withStream() } })
  await protect(before.db, TableName)
  const items = Array.from({ length: 20 }, (_, n) => ({ pk: `key ${n}`, sk: n, text: 'x'.repeat(3000) }))
  await fill(before.docs, TableName, items)
  const arn = (await before.describe()).LatestStreamArn!
  await untilSuccess(async () => (await shardsOf(streams, arn)).length > 1)
  // This waits for a round of the archive, which completes the parent.
  await before.db.describeContinuousBackups({ TableName })
  await before.close()

  // The parent's new leader does not know what has been archived.
  const after = await start(site)
  await writeKeys(site.keyFile, newKey(), site.key)
  await after.keyBecomes('UPDATING')
  await after.keyBecomes('ENABLED')
  t.is((await after.scan())!.length, items.length)
})

test('a lost or wrong key makes a table inaccessible, changes no file, and can be corrected', async t => {
  const site = await newSite(t)
  const first = await start(site)
  await first.create()
  await first.put(1)
  await rm(site.keyFile)
  await first.becomes(INACCESSIBLE)
  t.regex(
    await refusal(first.get(1)),
    /ValidationException.*KMS key access denied error: the key file .* does not exist/,
  )
  t.truthy((await first.describe()).SSEDescription!.InaccessibleEncryptionDateTime)
  await writeKeys(site.keyFile, site.key)
  await first.becomes('ACTIVE')
  await first.close()
  const stored = await partitionFiles(site)

  const withoutKey = start(site, { encryptionKeyFile: undefined })
  await t.throwsAsync(withoutKey, { instanceOf: FatalError, message: /is encrypted; set --encryption-key-file/ })
  await writeKeys(site.keyFile, 'too short')
  await t.throwsAsync(start(site, { inMemory: true }), {
    instanceOf: FatalError,
    message: /line 1 of .* must be 32 bytes in base64/,
  })

  await writeKeys(site.keyFile, newKey())
  const second = await start(site)
  await second.becomes(INACCESSIBLE)
  t.regex(await refusal(second.put(2)), /wrong key/)
  t.deepEqual(await partitionFiles(site), stored)
  await writeKeys(site.keyFile, site.key)
  await second.becomes('ACTIVE')
  t.deepEqual(await second.scan(), [itemOf(1)])
  await second.close()

  await writeKeys(site.keyFile, newKey())
  const third = await start(site)
  await third.becomes(INACCESSIBLE)
  await third.db.deleteTable({ TableName })
  await untilSuccess(async () => (await third.db.listTables({})).TableNames!.length === 0)
})

test('swapped rows and an old file are refused, and keys that the metadata has lost are recovered', async t => {
  const site = await newSite(t)
  const first = await start(site)
  await first.create()
  await Promise.all([first.put(1), first.put(2)])
  await first.close()
  const path = await partitionFolder(site)
  await cp(path, `${site.keyFile}.old`, { recursive: true })
  const metadata = new LocalMetadata(join(site.dataDir, 'metadata.db'), systemRandom)
  await metadata.commit({ guards: [], deletes: (await metadata.list(TABLE_KEYS)).map(({ key }) => key) })
  await metadata.close()

  const second = await start(site)
  t.deepEqual(await second.get(1), itemOf(1))
  await second.put(3)
  await second.keyBecomes('ENABLED')
  await second.close()

  const { database } = await rocksEngine(t).open(path, basename(path))
  const rows = [...database.range({ from: ITEM_PREFIX, to: endOf(ITEM_PREFIX) })]
  await database.write(rows.map(([key]) => [key, rows.at(-1)![1]]))
  await database.close()
  const third = await start(site)
  t.regex(await refusal(third.get(1)), /InternalServerError/)
  t.regex(third.errors.join(), /a row of item failed authentication/)
  await third.close()

  await replaceFolder(path, `${site.keyFile}.old`)
  const disagreement = { instanceOf: FatalError, message: /and its log disagree/ }
  await t.throwsAsync(start(site), disagreement)
  // The same holds when trimming has left no entry.
  for (const segment of await filesIn(join(site.dataDir, 'log'))) await rm(segment)
  await t.throwsAsync(start(site), disagreement)
})

test('KMSMasterKeyId selects a key that must exist, and the description names the key in use', async t => {
  const site = await newSite(t)
  await writeKeys(site.keyFile, site.key, `orders ${newKey()}`)
  const server = await start(site, { inMemory: true })
  const using = (KMSMasterKeyId: string) => ({
    SSESpecification: { Enabled: true, SSEType: 'KMS' as const, KMSMasterKeyId },
  })
  t.regex(
    await refusal(server.create({ more: using('alias/none') })),
    /KMS validation error: Key 'none' does not exist/,
  )
  await server.create()
  await server.put(1)
  t.deepEqual((await server.describe()).SSEDescription, {
    Status: 'ENABLED',
    SSEType: 'KMS',
    KMSMasterKeyArn: `${ARN}default`,
  })
  t.regex(await refusal(server.db.updateTable({ TableName, ...using('../x') })), /KMS validation error: Invalid keyId/)
  await server.db.updateTable({ TableName, ...using('alias/orders') })
  await server.keyBecomes('ENABLED')
  t.is((await server.describe()).SSEDescription!.KMSMasterKeyArn, `${ARN}orders`)
  t.deepEqual(await server.get(1), itemOf(1))
  await writeKeys(site.keyFile, site.key)
  await server.becomes(INACCESSIBLE)
})

test('no table is encrypted while a storage node has no key', async t => {
  const options = { encryptionKeyFile: (await newSite(t)).keyFile, encryptionCheckSeconds: 0.1 }
  const world = makeCluster()
  t.teardown(world.close)
  await world.storage('new', options)
  const old = await world.storage('old', { pool: 'other' })
  const { db } = connect((await world.server(options)).endpoint)
  const request = tableRequest({ name: TableName, key: 'pk:S' })
  t.regex(
    await refusal(db.createTable({ ...request, ...SSE })),
    /until the storage node old is started with an encryption key/,
  )
  await create(db, request)
  await untilSuccess(() => world.metadata.get('problems/EncryptionWaiting/'))
  t.deepEqual(await world.metadata.list(TABLE_KEYS), [])
  await old.close()
  await untilSuccess(async () => (await world.metadata.list(TABLE_KEYS))[0]?.value.includes('"isComplete":true'))
})
