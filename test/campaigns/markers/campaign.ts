/**
 * Writes a marker through every write path while processes are killed and the key is rotated. It then reads the data
 * back along every path, kills everything, and searches all files for the marker.
 */

import assert from 'node:assert/strict'
import { createDecipheriv, createHmac } from 'node:crypto'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { setTimeout } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { type AttributeDefinition, DynamoDB, type KeySchemaElement } from '@aws-sdk/client-dynamodb'
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb'
import { randomOf } from '../../../scripts/harness/random.ts'
import { untilSuccess } from '../../../scripts/harness/wait.ts'
import { streamOf } from '../../../server/services/streams/publish/subjects.ts'
import { filesIn, filesWith, MARKER, newKey, writeKeys } from '../../encryption/helpers.ts'
import { clientConfig, RETRYING } from '../../helpers/clients.ts'
import { NatsReader } from '../../helpers/nats-reader.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { type Deployment, deploy, type LogKind } from './deployment.ts'
import { checkVectors, createVectorTable, VECTOR_DIGITS, writeVector } from './vectors.ts'
import { TableName, writeRound } from './writer.ts'

export type MarkerOptions = { kills: number; seed: number; log: LogKind; encrypt: boolean; report(line: string): void }

type Clients = { db: DynamoDB; docs: DynamoDBDocument }

const TableArn = `arn:aws:dynamodb:us-east-1:123456789012:table/${TableName}`
const S3Bucket = 'bucket'
const BillingMode = 'PAY_PER_REQUEST'
const Projection = { ProjectionType: 'ALL' } as const

export async function runMarkerCampaign(
  options: MarkerOptions,
): Promise<{ writes: number; files: number; found: string[] }> {
  const { path: folder, remove } = await makeTempFolder()
  const [key, nextKey, outputKey] = [newKey(), newKey(), newKey()]
  const keys = {
    TAVOLA_ENCRYPTION_KEY_FILE: await writeKeys(`${folder}/key`, key),
    TAVOLA_ENCRYPTION_OUTPUT_KEY_FILE: await writeKeys(`${folder}/output-key`, outputKey),
    TAVOLA_ENCRYPTION_CHECK_SECONDS: '1',
  }
  await mkdir(`${folder}/buckets/${S3Bucket}`, { recursive: true })
  const environment = { TAVOLA_BUCKETS: `file://${folder}/buckets`, ...(options.encrypt && keys) }
  const deployment = await deploy(folder, options.log, environment)
  const clients = connect(deployment.endpoint)
  const items: object[] = []
  try {
    await deployment.start()
    await createTable(clients.db, options.encrypt)
    await createVectorTable(clients.db)
    await writeRound(clients.docs, items)
    await writeKeys(keys.TAVOLA_ENCRYPTION_KEY_FILE, nextKey, key)
    await writeThroughKills(clients, deployment, items, options)
    await checkIndexes(clients, items)
    await checkRestores(clients, items)
    await checkTransfers(clients, items, `${folder}/buckets/${S3Bucket}`)
    if (deployment.nats && options.encrypt) await checkPublished(deployment.nats, outputKey, items.length)
  } catch (error) {
    options.report(`the files and logs are kept in ${folder}`)
    throw error
  } finally {
    await Promise.all(deployment.groups.flat().map(server => server.stop('SIGKILL')))
  }
  const found = new Set([...(await filesWith(folder)), ...(await filesWith(folder, VECTOR_DIGITS))])
  const result = { writes: items.length, files: (await filesIn(folder)).length, found: [...found] }
  await remove()
  return result
}

function connect(endpoint: string): Clients {
  const config = clientConfig(endpoint, RETRYING)
  return { db: new DynamoDB(config), docs: DynamoDBDocument.from(new DynamoDB(config)) }
}

function attributes(...names: string[]): AttributeDefinition[] {
  return names.map(name => ({ AttributeName: name, AttributeType: name === 'pk' ? 'S' : 'N' }))
}

function keyOf(...names: string[]): KeySchemaElement[] {
  return names.map((name, at) => ({ AttributeName: name, KeyType: at === 0 ? 'HASH' : 'RANGE' }))
}

async function createTable(db: DynamoDB, isHashed: boolean): Promise<void> {
  await db.createTable({
    TableName,
    BillingMode,
    AttributeDefinitions: attributes('pk', 'sk', 'place'),
    KeySchema: keyOf('pk', 'sk'),
    LocalSecondaryIndexes: [{ IndexName: 'local', KeySchema: keyOf('pk', 'place'), Projection }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
    Tags: isHashed ? [{ Key: 'tavola:partition-keys', Value: 'hashed' }] : undefined,
  })
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
  await untilSuccess(() => db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification }))
}

/** Also adds a global index, which gets the earlier items by a backfill and the later ones from writes. */
async function writeThroughKills(
  { db, docs }: Clients,
  deployment: Deployment,
  items: object[],
  options: MarkerOptions,
): Promise<void> {
  const GlobalSecondaryIndexUpdates = [{ Create: { IndexName: 'global', KeySchema: keyOf('place'), Projection } }]
  await db.updateTable({ TableName, AttributeDefinitions: attributes('place'), GlobalSecondaryIndexUpdates })
  const random = randomOf(options.seed, 0)
  let isOver = false
  let vectors = 0
  const write = async () => {
    do {
      await writeRound(docs, items)
      await writeVector(db, vectors++)
      await setTimeout(300)
    } while (!isOver)
  }
  const kill = async () => {
    for (let count = 0; count < options.kills; count++) {
      await setTimeout(random.between(500, 2500))
      const victim = random.pick(deployment.groups[count % deployment.groups.length]!)
      await victim.stop('SIGKILL')
      victim.launch()
      await victim.serves()
      options.report(`killed ${victim.name} after ${items.length} writes`)
    }
  }
  await Promise.all([write(), kill().finally(() => (isOver = true))])
  await checkVectors(db, vectors)
}

async function checkIndexes(clients: Clients, items: object[]): Promise<void> {
  for (const index of [undefined, 'local', 'global']) await checkItems(clients, TableName, items, index)
}

async function checkRestores(clients: Clients, items: object[]): Promise<void> {
  const { db } = clients
  const { BackupArn } = (await untilSuccess(() => db.createBackup({ TableName, BackupName: 'backup' }))).BackupDetails!
  const withoutIndex = { GlobalSecondaryIndexOverride: [] }
  await untilSuccess(() => db.restoreTableFromBackup({ BackupArn, TargetTableName: 'restored', ...withoutIndex }))
  await checkItems(clients, 'restored', items)
  const recovery = { SourceTableName: TableName, TargetTableName: 'recovered', RestoreDateTime: new Date() }
  await untilSuccess(() => db.restoreTableToPointInTime({ ...recovery, ...withoutIndex }))
  await checkItems(clients, 'recovered', items)
}

/** Imports an encrypted export together with a file in clear text, which is deleted afterwards. */
async function checkTransfers(clients: Clients, items: object[], bucket: string): Promise<void> {
  const { db } = clients
  const started = await untilSuccess(() => db.exportTableToPointInTime({ TableArn, S3Bucket, S3SseAlgorithm: 'KMS' }))
  const { ExportArn } = started.ExportDescription!
  const manifest = await untilSuccess(
    async () => (await db.describeExport({ ExportArn })).ExportDescription!.ExportManifest,
  )
  const S3KeyPrefix = manifest.replace('manifest-summary.json', 'data/')
  const extra = `${bucket}/${S3KeyPrefix}extra`
  await writeFile(extra, gzipSync(JSON.stringify({ Item: { sk: { N: '-1' }, secret: { S: MARKER } } })))
  await db.importTable({
    S3BucketSource: { S3Bucket, S3KeyPrefix },
    InputFormat: 'DYNAMODB_JSON',
    InputCompressionType: 'GZIP',
    TableCreationParameters: {
      TableName: 'imported',
      BillingMode,
      AttributeDefinitions: attributes('sk'),
      KeySchema: keyOf('sk'),
    },
  })
  await checkItems(clients, 'imported', [{ sk: -1, secret: MARKER }, ...items])
  await rm(extra)
}

async function checkItems({ docs }: Clients, name: string, items: object[], IndexName?: string): Promise<void> {
  await untilSuccess(async () => {
    const { Items } = await docs.scan({ TableName: name, IndexName })
    assert.deepEqual(
      Items!.sort((a, b) => a.sk - b.sk),
      items,
    )
    return true
  })
}

async function checkPublished(servers: string[], outputKey: string, items: number): Promise<void> {
  const reader = await NatsReader.connect(servers)
  await untilSuccess(async () => {
    const messages = await reader.all(streamOf('tavola', { name: TableName }))
    const texts = messages.map(({ id, text }) =>
      decrypt(Buffer.from(outputKey, 'base64'), Buffer.from(text, 'base64'), id),
    )
    const keys = texts.map(text => JSON.parse(String(text)).dynamodb.Keys).filter(({ pk }) => pk.S.startsWith(MARKER))
    return new Set(keys.map(({ sk }) => sk.N)).size === items
  }).finally(() => reader.close())
}

/** This is the consumer's code from docs/operate/encryption.md. */
function decrypt(key: Buffer, data: Buffer, context: string): Buffer {
  const aesKey = createHmac('sha256', key).update(data.subarray(5, 21)).digest()
  const decipher = createDecipheriv('aes-256-gcm', aesKey, data.subarray(13, 25), { authTagLength: 16 })
  decipher.setAAD(Buffer.from(context)).setAuthTag(data.subarray(-16))
  return Buffer.concat([decipher.update(data.subarray(25, -16)), decipher.final()])
}
