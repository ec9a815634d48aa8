/** Real processes wait while etcd has the record of a process below the version floor. */
import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { launchTavola } from '../../scripts/harness/process.ts'
import { until, untilSuccess } from '../../scripts/harness/wait.ts'
import { systemClock } from '../../server/base/clock.ts'
import { FLOOR } from '../../server/cluster/state/protocol.ts'
import { nodeKey } from '../../server/cluster/state/records.ts'
import { MIGRATIONS } from '../../server/migrations/list.ts'
import { EtcdMetadata } from '../../server/ports/metadata/etcd/etcd.ts'
import { MIGRATED } from '../../server/ports/metadata/keys.ts'
import { startEtcd } from '../helpers/cluster.ts'
import { tempFolder } from '../helpers/temp.ts'

test('new processes change nothing beside an old one, say what to do, and start when it has stopped', async t => {
  const etcd = await startEtcd()
  t.teardown(() => etcd.remove())
  const metadata = new EtcdMetadata({ endpoints: etcd.urls, prefix: 'tavola/', leaseSeconds: 5, clock: systemClock })
  t.teardown(() => metadata.close())
  const old = { key: nodeKey('old'), value: JSON.stringify({ node: 'old', protocol: FLOOR.revision - 1 }) }
  await metadata.commit({ guards: [], puts: [old] })
  const [folder, port] = [await tempFolder(t), await freePorts(3)]
  const leftover = join(folder, 'node', 'partitions')
  await mkdir(leftover, { recursive: true })
  await writeFile(join(leftover, 'file.converting'), '')

  const processes = [
    ['server', `--data-dir=${folder}`],
    ['storage', `--data-dir=${join(folder, 'node')}`, '--node=new', '--log=etcd', `--rpc-port=${port + 2}`],
  ].map((command, i) => launchTavola([`--etcd=${etcd.urls}`, `--port=${port + i}`], { command }))
  t.teardown(() => Promise.all(processes.map(each => each.kill('SIGKILL'))))
  const get = (i: number, path: string) => untilSuccess(() => fetch(`http://127.0.0.1:${port + i}${path}`))
  for (const [i, each] of processes.entries()) {
    const answer = await get(i, '/readyz')
    t.regex(`${answer.status} ${await answer.text()}`, /^503 .*until no version before 0\.8 runs/)
    t.is((await get(i, '/healthz')).status, 200)
    await until(() => /runs on the storage node old\. Stop all old processes/.test(each.stdout() + each.stderr()))
  }
  t.deepEqual(
    (await metadata.list('')).map(({ key }) => key),
    [old.key],
  )
  t.deepEqual(await readdir(leftover), ['file.converting'])

  await metadata.commit({ guards: [], deletes: [old.key] })
  for (const i of processes.keys()) await until(async () => (await get(i, '/readyz')).ok)
  // A running node also probes its disk in this folder.
  t.false((await readdir(leftover)).includes('file.converting'))
  t.is((await metadata.get(MIGRATED))?.value, String(MIGRATIONS.length))
})
