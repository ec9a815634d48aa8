/** Backups, restores and archives of a process that is killed in between. */
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { active, connect, fill, makeTable, type Plain } from '../api/api.ts'
import { backedUp, itemsOf, protect, sorted } from '../api/backups.ts'
import { tempFolder } from '../helpers/temp.ts'

const COUNT = 1500
const ITEMS: Plain[] = Array.from({ length: COUNT }, (_, i) => ({ pk: `p${i}`, g: i % 3, pad: 'x'.repeat(400) }))

async function begin(t: ExecutionContext, dataDir: string) {
  const tavola = await spawnTavola(['--data-dir', dataDir, '--partitions', '2'])
  const clients = connect(tavola.endpoint)
  const kill = () => tavola.kill('SIGKILL')
  t.teardown(async () => {
    await kill()
    clients.db.destroy()
  })
  return { ...clients, kill, tavola }
}

test('a restore and a backup continue after a kill', async t => {
  const dataDir = await tempFolder(t)
  let server = await begin(t, dataDir)
  const TableName = await makeTable(server.db, { key: 'pk:S', global: { byG: { key: 'g:N', project: 'KEYS_ONLY' } } })
  await fill(server.docs, TableName, ITEMS)
  const BackupArn = await backedUp(server.db, TableName)
  for (const round of [1, 2]) {
    const TargetTableName = `restored-${round}`
    // Not waited for: the process dies while they are under way.
    const restore = server.db.restoreTableFromBackup({ TargetTableName, BackupArn }).catch(() => {})
    const backup = server.db.createBackup({ TableName, BackupName: `cut-${round}` }).catch(() => {})
    await sleep(30 * round)
    await server.kill()
    await Promise.all([restore, backup])
    server = await begin(t, dataDir)
    const { TableNames } = await server.db.listTables({})
    if (TableNames!.includes(TargetTableName)) {
      await active(server.db, TargetTableName)
      t.deepEqual(await itemsOf(server.docs, TargetTableName), sorted(ITEMS))
      t.is((await itemsOf(server.docs, TargetTableName, 'byG')).length, COUNT)
    }
    const unfinished = async () => {
      const { BackupSummaries } = await server.db.listBackups({ TableName })
      return BackupSummaries!.filter(({ BackupStatus }) => BackupStatus !== 'AVAILABLE')
    }
    await eventually(unfinished, [])
  }
  t.is((await itemsOf(server.docs, TableName)).length, COUNT)
})

test('acknowledged writes are restorable to their time after kills', async t => {
  const dataDir = await tempFolder(t)
  let server = await begin(t, dataDir)
  const TableName = await makeTable(server.db, { key: 'pk:S' })
  await protect(server.db, TableName)
  const history: { time: Date; items: Plain[] }[] = []
  for (const round of [1, 2]) {
    await fill(
      server.docs,
      TableName,
      ITEMS.slice(0, 300).map(item => ({ ...item, round })),
    )
    await sleep(5)
    history.push({ time: new Date(), items: await itemsOf(server.docs, TableName) })
    await sleep(5)
    await server.kill()
    server = await begin(t, dataDir)
  }
  await server.docs.put({ TableName, Item: { pk: 'last' } })
  for (const [i, { time, items }] of history.entries()) {
    const target = `${TableName}-${i}`
    await server.db.restoreTableToPointInTime({
      SourceTableName: TableName,
      TargetTableName: target,
      RestoreDateTime: time,
    })
    await active(server.db, target)
    t.deepEqual(await itemsOf(server.docs, target), items)
  }
  const { code } = await server.tavola.kill('SIGTERM')
  t.is(code, 0)
})

test('a deletion that a kill interrupts leaves the backup, and then nothing else', async t => {
  const dataDir = await tempFolder(t)
  let server = await begin(t, dataDir)
  const TableName = await makeTable(server.db, { key: 'pk:S' })
  await protect(server.db, TableName)
  await fill(server.docs, TableName, ITEMS.slice(0, 500))
  const deletion = server.db.deleteTable({ TableName }).catch(() => {})
  await sleep(8)
  await server.kill()
  await deletion
  server = await begin(t, dataDir)
  // The kill may have come before the deletion was recorded.
  const status = await server.db.describeTable({ TableName }).then(({ Table }) => Table!.TableStatus, String)
  if (status === 'ACTIVE') await server.db.deleteTable({ TableName })
  await eventually(async () => (await server.db.listTables({})).TableNames, [])
  const { BackupSummaries } = await server.db.listBackups({ TableName, BackupType: 'SYSTEM' })
  t.is(BackupSummaries!.length, 1)
  await server.db.restoreTableFromBackup({ TargetTableName: TableName, BackupArn: BackupSummaries![0]!.BackupArn })
  await active(server.db, TableName)
  t.is((await itemsOf(server.docs, TableName)).length, 500)
})
