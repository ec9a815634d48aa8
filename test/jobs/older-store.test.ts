/** A backup store that is exchanged for an empty one or an older copy, while a table takes writes. */
import { cp, mkdir, readdir, rename, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { systemRandom } from '../../server/base/random.ts'
import { readServiceProblems } from '../../server/cluster/state/health/service-problems.ts'
import { createInstallation } from '../../server/cluster/state/installation/installation.ts'
import { FolderObjectStore } from '../../server/ports/objects/folder.ts'
import { listArchives } from '../../server/services/backup/archives/latest-time.ts'
import { getCopy } from '../../server/services/backup/installations/stored-copy.ts'
import { storedRecordNames } from '../../server/services/backup/records.ts'
import { active, connect, makeTable } from '../api/api.ts'
import { backedUp, itemsOf, protect } from '../api/backups.ts'
import { makeCluster } from '../helpers/in-process-cluster.ts'
import { tempFolder } from '../helpers/temp.ts'

const ID = 'installation'
const TableName = 'orders'
const REFUSED = { name: 'ValidationException', message: /backup store is empty or an older copy/ }

/** The store is the default one. A link exchanges it in one step, as a mount does. */
async function start(t: ExecutionContext) {
  const dataDir = await tempFolder(t)
  const mount = async (name: string) => {
    await mkdir(join(dataDir, name), { recursive: true })
    await symlink(name, join(dataDir, 'next'))
    await rename(join(dataDir, 'next'), join(dataDir, 'backups'))
  }
  await mount('original')
  const cluster = makeCluster()
  t.teardown(cluster.close)
  await createInstallation(cluster.metadata, ID)
  await cluster.storage('one')
  let server = await cluster.server({ dataDir, replicas: 1 })
  const api = connect(server.endpoint)
  await makeTable(api.db, { name: TableName, key: 'pk:S' })
  await api.docs.put({ TableName, Item: { pk: 'deleted' } })
  await protect(api.db, TableName)

  const acknowledged: string[] = []
  const startLoad = () => {
    let isLoading = true
    const load = (async () => {
      for (; isLoading; await sleep(30)) {
        const pk = `load${acknowledged.length}`
        await api.docs.put({ TableName, Item: { pk } })
        acknowledged.push(pk)
      }
    })()
    return () => {
      isLoading = false
      return load
    }
  }
  let stopLoad = startLoad()
  t.teardown(() => stopLoad())
  const restart = async (acceptBackupStore?: string, meanwhile?: () => Promise<void>) => {
    await stopLoad()
    await server.close()
    await meanwhile?.()
    server = await cluster.server({ dataDir, replicas: 1, acceptBackupStore })
    Object.assign(api, connect(server.endpoint))
    stopLoad = startLoad()
  }
  const problem = async () =>
    (await readServiceProblems(cluster.metadata, Date.now())).find(({ reason }) => reason === 'BackupStoreUnavailable')
  return {
    api,
    mount,
    restart,
    copy: (name: string) =>
      restart(undefined, () => cp(join(dataDir, 'original'), join(dataDir, name), { recursive: true })),
    /** Does what the put of an archive's record does if the store is exchanged between its check and its write. */
    async misplaceRecord(name: string) {
      const [record] = (await listArchives(cluster.metadata)).values()
      const file = storedRecordNames(record!)[record!.storedAs!]!
      await cp(join(dataDir, 'original', file), join(dataDir, name, file))
    },
    manifests: async (name: string) =>
      (await readdir(join(dataDir, name), { recursive: true })).filter(file => /^backups.*manifest/.test(file)).length,
    copiedAt: async (name: string) =>
      (await getCopy(new FolderObjectStore(join(dataDir, name), systemRandom), ID))?.time ?? 0,
    latestTime: async () =>
      (await api.db.describeContinuousBackups({ TableName })).ContinuousBackupsDescription!
        .PointInTimeRecoveryDescription!.LatestRestorableDateTime,
    /** Waits until the status reports the store or no longer does, and returns the code that it shows. */
    async reported(isReported: boolean) {
      t.is(await eventually(async () => (await problem()) !== undefined, isReported), isReported)
      return /put the latest store back.*--accept-backup-store (\S+)/.exec((await problem())?.doing ?? '')?.[1]
    },
    async restoresEverything() {
      const due = [...acknowledged]
      await api.db.restoreTableToPointInTime({
        SourceTableName: TableName,
        TargetTableName: 'latest',
        UseLatestRestorableTime: true,
      })
      await active(api.db, 'latest')
      const keys = new Set((await itemsOf(api.docs, 'latest')).map(({ pk }) => pk))
      t.deepEqual(
        due.filter(key => !keys.has(key)),
        [],
      )
      t.false(keys.has('deleted'))
    },
  }
}

for (const wrong of ['empty', 'older']) {
  const kept = wrong === 'older' ? 1 : 0

  test(`an ${wrong} store is not used, and nothing is missing when the original returns`, async t => {
    const { api, mount, copy, manifests, copiedAt, latestTime, reported, restoresEverything } = await start(t)
    const first = await backedUp(api.db, TableName, 'first')
    await copy('older')
    await api.docs.delete({ TableName, Key: { pk: 'deleted' } })
    const second = await backedUp(api.db, TableName, 'second')
    await mount(wrong)
    const exchangedAt = Date.now()

    const { db } = api
    const TargetTableName = 'refused'
    await db.deleteBackup({ BackupArn: first })
    await t.throwsAsync(db.createBackup({ TableName, BackupName: 'refused' }), REFUSED)
    await t.throwsAsync(db.restoreTableFromBackup({ TargetTableName, BackupArn: second }), REFUSED)
    await t.throwsAsync(
      db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName, UseLatestRestorableTime: true }),
      REFUSED,
    )
    t.is(await latestTime(), undefined)
    t.truthy(await reported(true))
    t.is(await manifests(wrong), kept)
    t.true((await copiedAt(wrong)) <= exchangedAt)

    await mount('original')
    await restoresEverything()
    await reported(false)
    t.is(await eventually(() => manifests('original'), 1), 1)
    t.true(await eventually(async () => (await copiedAt('original')) > exchangedAt, true))
  })

  test(`an ${wrong} store that is accepted offers only what it has, and the original is then refused`, async t => {
    const { api, mount, misplaceRecord, copy, restart, copiedAt, latestTime, reported, restoresEverything } =
      await start(t)
    const archivedNow = async () => {
      const now = new Date()
      // A period of less than a second is shown as the next second.
      t.true(await eventually(async () => Number(await latestTime()) > Number(now) + 1000, true))
      return now
    }
    await backedUp(api.db, TableName, 'first')
    const before = await archivedNow()
    // The misplaced record may replace the newer one of the two that the copy has.
    await archivedNow()
    await copy('older')
    await api.docs.delete({ TableName, Key: { pk: 'deleted' } })
    await backedUp(api.db, TableName, 'second')
    const after = await archivedNow()
    await mount(wrong)
    await latestTime()
    await misplaceRecord(wrong)

    await restart(await reported(true))
    await reported(false)
    const { db, docs } = api
    t.deepEqual(
      (await db.listBackups({})).BackupSummaries!.map(({ BackupName }) => BackupName),
      ['first'].slice(0, kept),
    )
    await restoresEverything()
    const restoreAt = (RestoreDateTime: Date) =>
      db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: 'earlier', RestoreDateTime })
    await t.throwsAsync(restoreAt(after), { name: 'InvalidRestoreTimeException' })
    if (wrong === 'empty') await t.throwsAsync(restoreAt(before), { name: 'InvalidRestoreTimeException' })
    else {
      await restoreAt(before)
      await active(db, 'earlier')
      t.deepEqual((await itemsOf(docs, 'earlier'))[0], { pk: 'deleted' })
    }
    t.true(await eventually(async () => (await copiedAt(wrong)) > Number(after), true))

    await mount('original')
    await t.throwsAsync(db.createBackup({ TableName, BackupName: 'refused' }), REFUSED)
    t.truthy(await reported(true))
  })
}
