/** Splits and backups that meet a slow or missing node. */
import test from 'ava'
import { leaderKey } from '../../../server/cluster/state/records.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { TABLES } from '../../../server/ports/metadata/keys.ts'
import { insist } from '../backup.ts'
import { TABLE } from '../requests.ts'
import { underSteadyLoad } from '../steady-load.ts'
import type { Json } from '../world.ts'

test.serial('the deadline of a fork doubles until it is long enough, and is then short again', async t => {
  const failures = await underSteadyLoad({ seed: 1, partitions: 1 }, ({ world, driver }) => {
    const table = () => JSON.parse(world.metadata.list(TABLES).at(-1)!.value) as TableRecord
    for (const node of world.nodes.keys()) world.network.slow(node, 'log', 200)
    function fork(): number {
      const halve = ({ partitions: [first] }: TableRecord) => ({
        parents: [first!],
        cuts: [first!.to / 2],
        forkMs: 100,
      })
      driver.settle('a split begins', world.reshard(TABLE, halve))
      const { since, forksUntil } = table().resharding!
      driver.wait('the split ends', () => !table().resharding)
      return forksUntil! - since
    }
    const deadlines: number[] = []
    while (table().partitions.length === 1 && deadlines.length < 6) deadlines.push(fork())
    t.is(table().partitions.length, 2)
    t.deepEqual(deadlines.slice(0, 2), [100, 200])
    t.is(fork(), 100)
  })
  t.deepEqual(failures, [])
})

test.serial('a backup that is requested during a failover reports what it contains', async t => {
  const failures = await underSteadyLoad({ seed: 2, partitions: 1 }, ({ world, driver }) => {
    const TableName = 'quiet'
    driver.createTable({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'p', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'p', KeyType: 'HASH' }],
    })
    for (const S of 'abc') driver.ask('PutItem', { TableName, Item: { p: { S } } })
    const { id } = JSON.parse(world.metadata.list(TABLES).find(({ key }) => key.endsWith(TableName))!.value)
      .partitions[0]
    world.killNode(JSON.parse(world.metadata.entries.get(leaderKey(id))!.value).node, 'end of the process')
    const { BackupArn } = driver.ask('CreateBackup', { TableName, BackupName: 'backup' }).BackupDetails
    const hasEnded = ({ BackupDescription }: Json) => BackupDescription.BackupDetails.BackupStatus !== 'CREATING'
    const { BackupDescription } = driver.settle(
      'the backup ends',
      insist(world, 'DescribeBackup', { BackupArn }, hasEnded),
    )
    t.like(BackupDescription, { BackupDetails: { BackupSizeBytes: 6 }, SourceTableDetails: { ItemCount: 3 } })
  })
  t.deepEqual(failures, [])
})
