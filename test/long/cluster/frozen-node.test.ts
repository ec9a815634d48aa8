/** A real storage node that keeps its lease and its leaderships, but answers no call. */
import test from 'ava'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { active, connect, fill, makeTable } from '../../api/api.ts'
import { makeTempFolder } from '../../helpers/temp.ts'

const ITEMS = Array.from({ length: 30 }, (_, i) => ({ pk: `item ${i}` }))

test('eventually consistent reads continue in the zone of a leader that does not answer', async t => {
  t.timeout(300_000)
  const folder = await makeTempFolder()
  const cluster = await TavolaCluster.prepare({
    port: await freePorts(60),
    folder: folder.path,
    servers: 1,
    partitions: 3,
    environment: { TAVOLA_LEASE_SECONDS: '60' },
  })
  const { db, docs } = connect(cluster.endpoints[0]!)
  t.teardown(async () => {
    db.destroy()
    const { servers, storage, etcd, nats } = cluster
    for (const each of [...servers, ...storage, ...etcd.members, ...nats!.servers]) await each.kill()
    await folder.remove()
  })
  await cluster.start()
  await waitForSuccess('the server answers', () => db.listTables({}))
  const TableName = await makeTable(db, { key: 'pk:S' })
  await active(db, TableName)
  await fill(docs, TableName, ITEMS)
  const neighbour = cluster.storage[0]!
  const status = async () => (await (await fetch(`${cluster.endpoints[0]}/admin/cluster`)).json()) as ClusterStatus
  await waitFor('the node leads a partition, and all followers have the items', status, ({ partitions }) => {
    const own = partitions.filter(({ name }) => name.includes(TableName))
    return (
      own.some(({ leader }) => leader === neighbour.name) &&
      own.every(({ replicas }) => replicas.every(({ lag }) => lag === 0))
    )
  })

  neighbour.freeze()
  const read = await Promise.all(ITEMS.map(async Key => (await docs.get({ TableName, Key })).Item))
  t.deepEqual(read, ITEMS)
  t.is((await docs.scan({ TableName })).Count, ITEMS.length)
  const { Responses } = await docs.batchGet({ RequestItems: { [TableName]: { Keys: ITEMS } } })
  t.is(Responses![TableName]!.length, ITEMS.length)
})
