/** A cluster of real processes whose clocks differ. */
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { active, connect, fill, makeTable, refusal } from '../../api/api.ts'
import { itemsOf, protect } from '../../api/backups.ts'
import { makeTempFolder } from '../../helpers/temp.ts'

const ACCOUNTS = 12
const BALANCE = 100
const COPIES = 10
const DAY_MS = 86_400_000
const TIMEOUT_MS = 600_000

let folder: Awaited<ReturnType<typeof makeTempFolder>>
let cluster: TavolaCluster
let api: ReturnType<typeof connect>

async function shiftClocks(shifts: Record<string, number>): Promise<void> {
  const path = join(folder.path, 'clocks.json')
  await writeFile(`${path}.new`, JSON.stringify(shifts))
  await rename(`${path}.new`, path)
}

async function wrongClocks(): Promise<string> {
  const { problems } = (await (await fetch(`${cluster.endpoints[0]}/admin/cluster`)).json()) as ClusterStatus
  return problems.flatMap(({ reason, what }) => (reason === 'ClockOffset' ? what : [])).join('; ')
}

const statusShows = (expected: RegExp) =>
  waitFor(`the status matches ${expected}`, wrongClocks, text => expected.test(text))

async function backedUp(TableName: string, BackupName: string): Promise<string> {
  const { BackupArn } = (await api.db.createBackup({ TableName, BackupName })).BackupDetails!
  const describe = async () => (await api.db.describeBackup({ BackupArn })).BackupDescription!.BackupDetails!
  await waitFor('the backup is available', describe, ({ BackupStatus }) => BackupStatus === 'AVAILABLE')
  return BackupArn!
}

test.before(async t => {
  t.timeout(TIMEOUT_MS)
  folder = await makeTempFolder()
  await mkdir(join(folder.path, 'backups'))
  await shiftClocks({ '--node=storage-1': 500, '--node=storage-2': -2000 })
  const environment = {
    NODE_OPTIONS: `--import=${import.meta.resolve('../../helpers/shifted-clock.ts')}`,
    SHIFTED_CLOCKS: join(folder.path, 'clocks.json'),
    TAVOLA_BACKUP_STORE: `file://${join(folder.path, 'backups')}`,
  }
  const port = await freePorts(60)
  cluster = await TavolaCluster.prepare({ port, folder: folder.path, partitions: 3, environment })
  await cluster.start()
  api = connect(cluster.endpoints[0]!)
  await waitForSuccess('the server answers', () => api.db.listTables({}))
})

test.after.always(async () => {
  api?.db.destroy()
  const { servers = [], storage = [], etcd, nats } = cluster ?? {}
  for (const each of [...servers, ...storage, ...(etcd?.members ?? []), ...(nats?.servers ?? [])]) await each.kill()
  await folder?.remove()
})

test.serial(
  'ten backups and ten times have the right total, with one clock 500 ms ahead and one 2 s behind',
  async t => {
    t.timeout(TIMEOUT_MS)
    const { db, docs } = api
    const TableName = await makeTable(db, { key: 'pk:S' })
    await active(db, TableName)
    const accounts = Array.from({ length: ACCOUNTS }, (_, i) => ({ pk: `account ${i}` }))
    await fill(
      docs,
      TableName,
      accounts.map(account => ({ ...account, balance: BALANCE })),
    )
    const { EarliestRestorableDateTime: earliest } = await protect(db, TableName)
    const add = (Key: object, by: number) => ({
      Update: { TableName, Key, UpdateExpression: 'ADD balance :by', ExpressionAttributeValues: { ':by': by } },
    })
    let [isGoing, transfers] = [true, 0]
    const work = [1, 2, 3].map(async client => {
      for (let turn = 0; isGoing; turn++) {
        const [from, to] = [accounts[(client + turn) % ACCOUNTS]!, accounts[(client * 3 + turn * 5 + 1) % ACCOUNTS]!]
        const TransactItems = [add(from, -client), add(to, client)]
        if (from !== to && (await refusal(docs.transactWrite({ TransactItems }))) === 'done') transfers++
      }
    })
    await waitFor('the archive has begun', () => Date.now() > earliest!.getTime() && transfers > 20)
    const copies: { BackupArn: string; RestoreDateTime: Date }[] = []
    for (let i = 0; i < COPIES; i++) {
      await sleep(137)
      copies.push({ RestoreDateTime: new Date(), BackupArn: await backedUp(TableName, `backup-${i}`) })
    }
    isGoing = false
    await Promise.all(work)

    const balancesOf = async (name: string) => {
      const describe = async () => (await db.describeTable({ TableName: name })).Table!
      await waitFor('the table is restored', describe, ({ TableStatus }) => TableStatus === 'ACTIVE')
      const items = await itemsOf(docs, name)
      await db.deleteTable({ TableName: name })
      return items.map(({ balance }) => balance as number)
    }
    const restored: number[][] = []
    for (const [i, { BackupArn, RestoreDateTime }] of copies.entries()) {
      const [ofBackup, ofTime] = [`backup-${i}`, `time-${i}`]
      await db.restoreTableFromBackup({ BackupArn, TargetTableName: ofBackup })
      await db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: ofTime, RestoreDateTime })
      restored.push(...(await Promise.all([ofBackup, ofTime].map(balancesOf))))
    }
    t.log(`${transfers} transfers, ${new Set(restored.map(String)).size} different states`)
    const totals = restored.map(balances => balances.reduce((a, b) => a + b))
    t.deepEqual(totals, Array(2 * COPIES).fill(ACCOUNTS * BALANCE))
    t.true(new Set(restored.map(String)).size > COPIES / 2)
    await statusShows(/^the clock of storage-2 is 2 s behind most other clocks$/)
  },
)

test.serial('a clock that is a day ahead deletes nothing early, is named, and leaves no trace', async t => {
  t.timeout(TIMEOUT_MS)
  const { db, docs } = api
  const TableName = await makeTable(db, { key: 'pk:S' })
  await active(db, TableName)
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } })
  const { EarliestRestorableDateTime } = await protect(db, TableName)
  const itemsWith = (name: string, seconds: number) =>
    Array.from({ length: 90 }, (_, i) => ({ pk: `${name} ${i}`, expires: Math.floor(Date.now() / 1000) + seconds }))
  await fill(docs, TableName, itemsWith('lives', 3600))

  // The node's clock jumps while it runs, and the server starts with a wrong one.
  const server = new URL(cluster.endpoints[1]!).port
  await shiftClocks({ '--node=storage-3': DAY_MS, [`--port=${server}`]: 365 * DAY_MS })
  await cluster.servers[1]!.stop()
  await cluster.servers[1]!.start()
  await statusShows(
    /^the clock of server .* is 365 days ahead of most other clocks; the clock of storage-3 is 24 h 0 min/,
  )
  const { headers } = await fetch(`${cluster.endpoints[1]}/healthz`)
  t.true(Math.abs(Date.parse(headers.get('date')!) - Date.now()) < 60_000)
  // Every partition has been swept when these are gone.
  await fill(docs, TableName, itemsWith('expired', -10))
  const names = async (table = TableName) => (await itemsOf(docs, table)).map(({ pk }) => pk.split(' ')[0])
  const left = await waitFor('the expired items are gone', names, found => !found.includes('expired'))
  t.deepEqual(left, Array(90).fill('lives'))

  await shiftClocks({})
  await statusShows(/^$/)
  await backedUp(TableName, 'corrected')
  await db.restoreTableToPointInTime({
    SourceTableName: TableName,
    TargetTableName: 'latest',
    UseLatestRestorableTime: true,
  })
  await waitFor(
    'the table is restored',
    () => names('latest').catch(() => []),
    found => found.length === 90,
  )
  const { ContinuousBackupsDescription } = await db.describeContinuousBackups({ TableName })
  t.like(ContinuousBackupsDescription!.PointInTimeRecoveryDescription, { EarliestRestorableDateTime })
})
