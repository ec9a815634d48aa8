/** A real storage node that continues after it was frozen while its partitions were written. */
import test from 'ava'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { active, connect, makeTable } from '../../api/api.ts'
import { makeTempFolder } from '../../helpers/temp.ts'

const KEYS = Array.from({ length: 12 }, (_, i) => ({ pk: `item ${i}` }))
const FROZEN_MS = 12_000
/** An answer may lack the writes of this last part of the pause. */
const TOLERATED_MS = 4000
/** Large items make the node need longer to catch up. */
const PAYLOAD = 'x'.repeat(20_000)

test('eventually consistent reads get no old values from a node that has just been resumed', async t => {
  t.timeout(300_000)
  const folder = await makeTempFolder()
  const cluster = await TavolaCluster.prepare({
    port: await freePorts(60),
    folder: folder.path,
    servers: 1,
    partitions: 3,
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
  /** Writes all items, and returns the time at which that has ended. */
  const write = async (round: number) => {
    const put = (key: object) => docs.put({ TableName, Item: { ...key, round, payload: PAYLOAD } })
    await Promise.all(KEYS.map(key => waitForSuccess('the item is written', () => put(key))))
    return performance.now()
  }
  const endsOfRounds = [await write(0)]
  const neighbour = cluster.storage[0]!
  const status = async () => (await (await fetch(`${cluster.endpoints[0]}/admin/cluster`)).json()) as ClusterStatus
  const isCurrent = ({ partitions }: ClusterStatus) =>
    partitions.every(({ replicas }) => replicas.length === 3 && replicas.every(({ lag }) => lag === 0))
  await waitFor('all followers have the items', status, isCurrent)

  neighbour.freeze()
  // The first round waits for new leaders.
  endsOfRounds.push(await write(1))
  while (endsOfRounds.at(-1)! < endsOfRounds[1]! + FROZEN_MS) endsOfRounds.push(await write(endsOfRounds.length))
  const oldest = endsOfRounds.findLastIndex(at => at < endsOfRounds.at(-1)! - TOLERATED_MS)
  neighbour.resume()

  let hasCaughtUp = false
  const rounds: number[] = []
  const read = async (Key: object) => {
    const get = () => docs.get({ TableName, Key, ProjectionExpression: 'round' })
    while (!hasCaughtUp) rounds.push((await waitForSuccess('the item is read', get)).Item!.round)
  }
  const catchUp = waitFor('the node has caught up', status, isCurrent).finally(() => (hasCaughtUp = true))
  await Promise.all([catchUp, ...KEYS.map(read)])
  t.true(oldest > 0)
  t.true(rounds.length >= KEYS.length)
  t.deepEqual(
    rounds.filter(round => round < oldest),
    [],
  )
})
