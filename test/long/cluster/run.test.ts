import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type DynamoDB, type TableCreationParameters, waitUntilTableExists } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import type { ProcessRecord } from '../../../scripts/cluster/tavola.ts'
import { launch, run } from '../../../scripts/process.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { tempFolder } from '../../helpers/temp.ts'

const HEALTHY_AND_OPEN =
  /^Healthy: .* UTC\.\n\n {2}note {2}authentication is open.*\n.*\n\nFurther .*: storage nodes 2, etcd 1, NATS 1\.\n\nNodes\n/

const MAIN = fileURLToPath(new URL('../../../scripts/cluster/run.ts', import.meta.url))
const BIN = fileURLToPath(new URL('../../../bin/tavola.js', import.meta.url))
/** The cluster uses this many consecutive ports. */
const PORTS = 60
const DEFINITION: Omit<TableCreationParameters, 'TableName'> = {
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
}

const isAlive = (pid: number) => {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

/** Returns the output of the command. */
async function tavola(words: string[]): Promise<string> {
  const { stdout, stderr } = await run(process.execPath, [BIN, ...words])
  return stdout + stderr
}

/** Exports a table, imports it again and returns the imported items. */
async function throughBucket(db: DynamoDB, TableName: string, S3Bucket: string) {
  const { Table } = await db.describeTable({ TableName })
  await db.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  })
  const { ExportDescription } = await db.exportTableToPointInTime({ TableArn: Table!.TableArn!, S3Bucket })
  const { ExportArn } = ExportDescription!
  let exported = ExportDescription!
  while (exported.ExportStatus === 'IN_PROGRESS')
    exported = (await later(() => db.describeExport({ ExportArn }))).ExportDescription!
  const { ImportTableDescription } = await db.importTable({
    S3BucketSource: { S3Bucket, S3KeyPrefix: exported.ExportManifest!.replace(/[^/]*$/, 'data/') },
    InputFormat: 'DYNAMODB_JSON',
    InputCompressionType: 'GZIP',
    TableCreationParameters: { ...DEFINITION, TableName: 'Again' },
  })
  const { ImportArn } = ImportTableDescription!
  let imported = ImportTableDescription!
  while (imported.ImportStatus === 'IN_PROGRESS')
    imported = (await later(() => db.describeImport({ ImportArn }))).ImportTableDescription!
  return (await db.scan({ TableName: 'Again', ConsistentRead: true })).Items!
}

async function later<T>(ask: () => Promise<T>): Promise<T> {
  await new Promise(resolve => setTimeout(resolve, 200))
  return ask()
}

test('a cluster serves, outlives a storage node, and ends on Ctrl-C', async t => {
  const [folder, port] = [await tempFolder(t), await freePorts(PORTS)]
  const { child, exit, kill, prints, stdout, stderr } = launch(
    [process.execPath, MAIN, '--port', `${port}`, '--data-dir', folder],
    {
      detached: true,
    },
  )
  t.teardown(() => kill('SIGKILL'))
  const { input: said } = await prints(/Try:/)
  t.regex(said, new RegExp(`on http://127.0.0.1:${port} and http://127.0.0.1:${port + 1}`))

  const list = JSON.parse(await readFile(join(folder, 'cluster.json'), 'utf8')) as { processes: ProcessRecord[] }
  const of = (role: string) => list.processes.filter(process => process.role === role)
  t.deepEqual(
    ['storage', 'server', 'etcd', 'nats'].map(of).map(({ length }) => length),
    [3, 2, 3, 3],
  )
  t.deepEqual(
    of('storage').map(({ zone }) => zone),
    ['zone-1', 'zone-2', 'zone-3'],
  )
  for (const { pid } of list.processes) t.true(isAlive(pid!))

  const [first, second] = of('server').map(({ address: endpoint }) => {
    const db = clientOf(endpoint, RETRYING)
    t.teardown(() => db.destroy())
    return db
  }) as [DynamoDB, DynamoDB]
  await first.createTable({ ...DEFINITION, TableName: 'Table' })
  await waitUntilTableExists({ client: second, maxWaitTime: 60, minDelay: 1, maxDelay: 1 }, { TableName: 'Table' })
  await waitUntilTableExists({ client: first, maxWaitTime: 60, minDelay: 1, maxDelay: 1 }, { TableName: 'Table' })
  const keys = Array.from({ length: 20 }, (_, i) => `${i}`)
  const put = (pk: string) => first.putItem({ TableName: 'Table', Item: { pk: { S: pk } } })
  await Promise.all(keys.map(put))
  await mkdir(join(folder, 'shared', 'buckets', 'exports'), { recursive: true })
  const again = await throughBucket(first, 'Table', 'exports')
  t.deepEqual(again.map(({ pk }) => pk!.S!).sort(), [...keys].sort())
  const etcd = of('etcd').map(({ address }) => address)
  const command = (...words: string[]) => tavola([...words, `--etcd=${etcd.join()}`])
  let status = await command('status')
  for (let i = 0; i < 60 && !HEALTHY_AND_OPEN.test(status); i++) status = await command('status')
  t.regex(status, HEALTHY_AND_OPEN)
  t.regex(await command('drain', 'storage-9'), /There is no storage node storage-9; there are storage-1, storage-2/)
  t.regex(await command('drain', 'storage-3'), /^storage-3 is being drained/)
  const { nodes } = JSON.parse(await command('status', '--json')) as ClusterStatus
  t.deepEqual(
    nodes.map(({ draining }) => draining),
    [false, false, true],
  )
  t.is(await command('undrain', 'storage-3'), 'storage-3 can hold replicas again.\n')
  process.kill(of('storage')[0]!.pid!, 'SIGKILL')
  const get = (pk: string) => second.getItem({ TableName: 'Table', Key: { pk: { S: pk } }, ConsistentRead: true })
  for (const pk of keys) t.deepEqual((await get(pk)).Item, { pk: { S: pk } })
  await Promise.all(keys.map(put))

  child.kill('SIGINT')
  t.deepEqual(await exit, { code: 0, signal: null })
  for (const { pid } of list.processes) t.false(isAlive(pid!))
  t.regex(stdout() + stderr(), /storage-1 has exited/)
})
