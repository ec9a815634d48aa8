/** The background tasks of a cluster with several servers. */

import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { CONTROLLER_ELECTION } from '../../../server/ports/metadata/keys.ts'
import { create } from '../../api/api.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { makeCluster } from '../../helpers/in-process-cluster.ts'
import { tempFolder } from '../../helpers/temp.ts'

const KEYS = Array.from({ length: 20 }, (_, i) => `key ${i}`)
const TABLE = {
  TableName: 'Table',
  BillingMode: 'PAY_PER_REQUEST' as const,
  AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' as const }],
  KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' as const }],
}

test('backups and restores continue after the controller has stopped', async t => {
  const world = makeCluster()
  t.teardown(world.close)
  for (const node of ['a', 'b', 'c']) await world.storage(node)
  const dataDir = await tempFolder(t)
  const servers = [await world.server({ dataDir }), await world.server({ dataDir })] as const
  const [first, second] = servers.map(({ endpoint }) => {
    const db = clientOf(endpoint, RETRYING)
    t.teardown(() => db.destroy())
    return db
  }) as [DynamoDB, DynamoDB]
  const worker = async () => (await world.metadata.get(CONTROLLER_ELECTION))?.value
  await create(first, TABLE)
  for (const pk of KEYS) await first.putItem({ TableName: 'Table', Item: { pk: { S: pk } } })
  // Another server receives the request, and the controller does the work.
  const { BackupDetails: backup } = await second.createBackup({ TableName: 'Table', BackupName: 'one' })
  const isThere = async () => {
    const { BackupDescription } = await second.describeBackup({ BackupArn: backup!.BackupArn })
    return BackupDescription!.BackupDetails!.BackupStatus === 'AVAILABLE'
  }
  const before = await worker()
  await until(isThere)
  const restored = { TargetTableName: 'Restored', BackupArn: backup!.BackupArn }
  await second.restoreTableFromBackup(restored)
  await servers[0].close()
  const isTaken = async () => {
    const now = await worker()
    return now !== undefined && now !== before
  }
  await until(isTaken)
  const status = async () => (await second.describeTable({ TableName: 'Restored' })).Table!.TableStatus
  await until(async () => (await status()) === 'ACTIVE')
  t.is((await second.scan({ TableName: 'Restored', ConsistentRead: true })).Count, KEYS.length)
})
