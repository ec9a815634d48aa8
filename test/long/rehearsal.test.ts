import { existsSync } from 'node:fs'
import { readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import type { ProcessRecord } from '../../scripts/cluster/tavola.ts'
import { launchTavola } from '../../scripts/harness/process.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { launch } from '../../scripts/process.ts'
import { systemRandom } from '../../server/base/random.ts'
import { FolderObjectStore } from '../../server/ports/objects/folder.ts'
import { foreignCopies } from '../../server/services/backup/installations/stored-copy.ts'
import { connect, makeTable } from '../api/api.ts'
import { backedUp, itemsOf } from '../api/backups.ts'
import { tempFolder } from '../helpers/temp.ts'

const RUN = fileURLToPath(new URL('../../scripts/cluster/run.ts', import.meta.url))

function run(folder: string, port: number) {
  const flags = ['--port', `${port}`, '--data-dir', folder, '--storage=1', '--partitions=1']
  const { prints, kill } = launch([process.execPath, RUN, ...flags])
  return { says: prints, stop: () => kill('SIGINT') }
}

async function recover(...words: string[]): Promise<string> {
  const command = launchTavola(words, { command: ['recover'] })
  return `${(await command.exit).code} ${command.stdout()}${command.stderr()}`
}

test('a local cluster is recovered after the loss of etcd, and of everything but its backups', async t => {
  const [folder, port] = [await tempFolder(t), await freePorts(60)]
  let cluster = run(folder, port)
  t.teardown(() => cluster.stop())
  const restartWithout = async (names: string[]) => {
    await cluster.stop()
    for (const name of names) await rm(join(folder, name), { recursive: true })
    cluster = run(folder, port)
  }
  await cluster.says(/Try:/)
  const { processes } = JSON.parse(await readFile(join(folder, 'cluster.json'), 'utf8'))
  for (const { log } of processes as ProcessRecord[]) t.true(existsSync(log), log)
  const { db, docs } = connect(`http://127.0.0.1:${port}`)
  for (const name of ['orders', 'unsaved']) await makeTable(db, { name, key: 'pk:S' })
  await docs.put({ TableName: 'orders', Item: { pk: 'a' } })
  await backedUp(db, 'orders')
  const backedUpAt = Date.now()

  await restartWithout(['etcd'])
  const [, etcd, store] = await cluster.says(/keeps running.* recover --etcd (\S+) --backup-store (\S+)\n/s)
  const [withoutStore, withStore] = [`--etcd=${etcd}`, `--backup-store=${store}`]
  t.regex(await recover(withoutStore, withStore, '--yes'), /^0 .*The recovery is complete/s)
  await cluster.says(/Try:/)
  t.regex(await recover(withoutStore), /^0 Nothing needs recovery.*No backup store was examined/s)
  const objects = new FolderObjectStore(fileURLToPath(store!), systemRandom)
  const copiedAt = async () => (await foreignCopies(objects, ''))[0]?.time ?? 0
  t.true(await eventually(async () => (await copiedAt()) > backedUpAt, true))

  await restartWithout((await readdir(folder)).filter(name => name !== 'shared'))
  await cluster.says(/Try:/)
  await t.throwsAsync(makeTable(db, { name: 'orders', key: 'pk:S' }), { message: /lost installation/ })
  t.regex(await recover(withoutStore, '--yes'), /^1 .*lost installation.*--backup-store/s)
  // A store is taken over only when its installation has been silent for this long.
  await sleep(Math.max(0, (await copiedAt()) + 30_000 - Date.now()))
  t.regex(await recover(withoutStore, withStore, '--yes'), /^0 .*1 of the tables did not return: unsaved\./s)
  t.deepEqual(await itemsOf(docs, 'orders'), [{ pk: 'a' }])

  t.notRegex(await recover(withoutStore, withStore), /does not list/)
  await objects.put('backups/table/backup/manifest.zst', Buffer.of(0))
  t.regex(await recover(withoutStore, withStore), /holds backups that this installation does not list/)
})
