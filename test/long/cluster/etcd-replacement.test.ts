/** The steps of `kubectl tavola replace-etcd` on real etcd processes. The suite `three-zones` runs the whole command. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { binariesHere } from '../../../scripts/cluster/binaries.ts'
import { EtcdCluster } from '../../../scripts/cluster/etcd.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { EtcdClient } from '../../../server/ports/etcd/client.ts'
import { addEmptyMember, removeLostMember } from '../../../server/ports/etcd/replacement.ts'
import { INSTALLATION } from '../../../server/ports/metadata/keys.ts'
import { CHECKOUT } from '../../helpers/manual.ts'
import { tempFolder } from '../../helpers/temp.ts'

test('only a lost member gets a new ID, and only beside a majority with the metadata', async t => {
  const port = await freePorts(6)
  const etcd = new EtcdCluster({ binary: binariesHere().etcd, folder: await tempFolder(t), port })
  t.teardown(() => etcd.stop('SIGKILL'))
  await etcd.start()
  const client = new EtcdClient({ endpoints: etcd.urls })
  t.teardown(() => client.close())
  const peerOf = (index: number) => `http://127.0.0.1:${port + 2 * index + 1}`
  const remove = (index: number) => removeLostMember(client, peerOf(index), `p/${INSTALLATION}`)
  const run = (step: string) => {
    const args = [join(CHECKOUT, 'operator/replace-etcd.ts'), step, peerOf(0)]
    return promisify(execFile)(process.execPath, args, { env: { TAVOLA_ETCD: etcd.urls.join(), TAVOLA_PREFIX: 'p' } })
  }
  const ids = async () => {
    const { members } = await client.repeat(each => each.cluster.memberList({ linearizable: true }))
    return members.map(({ ID }) => ID)
  }
  const before = await ids()
  await etcd.members[0]!.stop('SIGKILL')

  await t.throwsAsync(remove(0), { message: /do not have Tavola's metadata/ })
  await client.repeat(each => each.put(`p/${INSTALLATION}`).value('{}').exec())
  await t.throwsAsync(remove(1), { message: /etcd-2 is up/ })
  await t.throwsAsync(remove(3), { message: /exactly two members/ })
  t.deepEqual(await ids(), before)

  await run('remove')
  await remove(0)
  t.is((await ids()).length, 2)
  await addEmptyMember(client, peerOf(0))
  // An interrupted command starts again with the removal.
  await remove(0)
  t.is((await ids()).length, 2)
  await run('add')
  t.is((await ids()).length, 3)
  await addEmptyMember(client, peerOf(0))
  t.is((await ids()).filter(id => before.includes(id)).length, 2)

  await etcd.members[1]!.stop('SIGKILL')
  await t.throwsAsync(remove(0), { message: /No majority/ })
})
