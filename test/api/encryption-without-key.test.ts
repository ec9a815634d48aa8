/** A server without an encryption key does not claim to encrypt, unless it only stands in for DynamoDB. */
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { clientOf } from '../helpers/clients.ts'
import { makeCluster } from '../helpers/in-process-cluster.ts'
import { startTestNode } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'
import { active, create, refusal, tableRequest } from './api.ts'
import { backedUp } from './backups.ts'

const SSESpecification = { Enabled: true }
const NO_KEY = /^ValidationException: The table cannot be encrypted, because this installation has no encryption key/
const tableOf = (name: string, more = {}) => tableRequest({ name, key: 'pk:S', more })

async function requestsForEncryption(db: DynamoDB): Promise<string[]> {
  await create(db, tableOf('plain'))
  const source = { S3BucketSource: { S3Bucket: 'files' }, InputFormat: 'CSV' as const }
  return Promise.all([
    refusal(db.createTable(tableOf('created', { SSESpecification }))),
    refusal(db.updateTable({ TableName: 'plain', SSESpecification })),
    refusal(db.importTable({ ...source, TableCreationParameters: tableOf('imported', { SSESpecification }) as never })),
  ])
}

test('a cluster refuses to encrypt', async t => {
  const cluster = makeCluster()
  await cluster.storage('one')
  const db = clientOf((await cluster.server({ replicas: 1 })).endpoint)
  t.teardown(() => cluster.close().then(() => db.destroy()))
  for (const answer of await requestsForEncryption(db)) t.regex(answer, NO_KEY)
})

test('a server with authentication refuses too, and describes no earlier table or backup as encrypted', async t => {
  const dataDir = await tempFolder(t)
  const open = await startTestNode({ encryptionKeyFile: undefined, dataDir })
  const TableName = 'earlier'
  const before = clientOf(open.endpoint)
  await create(before, tableOf(TableName, { SSESpecification }))
  t.is((await before.describeTable({ TableName })).Table!.SSEDescription!.Status, 'ENABLED')
  const BackupArn = await backedUp(before, TableName)
  await open.close()

  const node = await startTestNode({ encryptionKeyFile: undefined, dataDir, auth: 'permissive' })
  t.teardown(node.close)
  const db = clientOf(node.endpoint)
  for (const answer of await requestsForEncryption(db)) t.regex(answer, NO_KEY)
  const restore = { BackupArn, TargetTableName: 'restored' }
  t.regex(await refusal(db.restoreTableFromBackup({ ...restore, SSESpecificationOverride: SSESpecification })), NO_KEY)
  await db.restoreTableFromBackup(restore)
  await active(db, 'restored')
  for (const name of [TableName, 'restored'])
    t.is((await db.describeTable({ TableName: name })).Table!.SSEDescription, undefined)
  const { BackupDescription } = await db.describeBackup({ BackupArn })
  t.is(BackupDescription!.SourceTableFeatureDetails!.SSEDescription, undefined)
  t.is(await refusal(db.updateTable({ TableName, SSESpecification: { Enabled: false } })), 'done')
})
