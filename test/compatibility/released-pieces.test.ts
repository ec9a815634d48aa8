/** Version 0.7 stored items in pieces, with an older RocksDB, and 0.8 may not have joined them all. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { DynamoDB, paginateScan, waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { type Build, ofCommit, own, VERSION_0_7, VERSION_0_8 } from '../../scripts/harness/builds.ts'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { clientConfig, RETRYING } from '../helpers/clients.ts'
import { tempFolder } from '../helpers/temp.ts'
import type { Report, Step } from './store-steps.ts'

async function run({ main }: Build, path: string, ...steps: Step[]): Promise<Report> {
  const args = [join(import.meta.dirname, 'store-steps.ts'), join(main, '../..'), path, ...steps.map(String)]
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout)
}

async function build(t: ExecutionContext, commit: string): Promise<Build> {
  const released = await ofCommit(commit)
  t.teardown(released.remove)
  return released
}

test('an encrypted store of 0.7 opens whole', async t => {
  const path = join(await tempFolder(t), 'p')
  const written = await run(await build(t, VERSION_0_7), path, 1, 2, 'digest')
  t.true(written.pieces > 100)
  const opened = await run(own, path, 'digest')
  t.like(opened, { digests: written.digests, pieces: 0 })
  t.not(opened.rocksdb, written.rocksdb, 'each version runs with its own library')
})

test('the copy of a store that 0.8 has joined in part opens whole, agrees with its source, and can return to 0.8', async t => {
  const path = join(await tempFolder(t), 'p')
  const copy = `${path}.copy`
  const released = await build(t, VERSION_0_8)
  const first = await run(await build(t, VERSION_0_7), path, 1)
  const source = await run(released, path, 'join a page', 'copy', 'digest', 2, 'digest', 3, 'digest')
  t.true(source.pieces > 0 && source.pieces < first.pieces)
  t.like(await run(own, copy, 'digest', 2, 'compact', 'digest'), { digests: source.digests.slice(0, 2), pieces: 0 })
  t.like(await run(released, copy, 3, 'digest'), { digests: source.digests.slice(2), pieces: 0 })
})

test('a process serves the items and local indexes in a data folder of 0.7', async t => {
  const folder = await tempFolder(t)
  async function start({ main }: Build) {
    const { endpoint, kill } = await spawnTavola(['--data-dir', folder, '--partitions', '2'], { main })
    t.teardown(() => kill('SIGKILL'))
    return { client: new DynamoDB(clientConfig(endpoint, RETRYING)), kill }
  }
  const TableName = 'large'
  const keyOf = (range: string) => [
    { AttributeName: 'pk', KeyType: 'HASH' as const },
    { AttributeName: range, KeyType: 'RANGE' as const },
  ]
  const old = await start(await build(t, VERSION_0_7))
  await old.client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: keyOf('sk'),
    AttributeDefinitions: ['pk', 'sk', 'other'].map(AttributeName => ({ AttributeName, AttributeType: 'N' })),
    LocalSecondaryIndexes: [{ IndexName: 'byOther', KeySchema: keyOf('other'), Projection: { ProjectionType: 'ALL' } }],
  })
  await waitUntilTableExists({ client: old.client, minDelay: 0.1, maxDelay: 0.1, maxWaitTime: 60 }, { TableName })
  const items = Array.from({ length: 35 }, (_, i) => {
    const number = { N: String(i) }
    return { pk: number, sk: number, other: number, text: { S: ''.padEnd(1000 * i + 1, `${i} `) } }
  })
  for (const Item of items) await old.client.putItem({ TableName, Item })
  await old.kill('SIGTERM')

  const { client } = await start(own)
  for (const IndexName of [undefined, 'byOther']) {
    const pages = await Array.fromAsync(paginateScan({ client }, { TableName, IndexName }))
    const found = pages.flatMap(({ Items }) => Items!).sort((a, b) => Number(a.pk!.N) - Number(b.pk!.N))
    t.deepEqual(found, items)
  }
})
